package calls

import (
	"net/http"
	"strconv"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	tcpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
)

// act is the router filter: it does what the route says.
func (w *walk) act(t trail, r *request, to chosen) {
	switch action := to.route.GetAction().(type) {
	case *routev3.Route_Route:
		w.forward(t, r, to, action.Route)
	case *routev3.Route_Redirect:
		code := map[routev3.RedirectAction_RedirectResponseCode]int{
			routev3.RedirectAction_FOUND: 302, routev3.RedirectAction_SEE_OTHER: 303,
			routev3.RedirectAction_TEMPORARY_REDIRECT: 307, routev3.RedirectAction_PERMANENT_REDIRECT: 308,
		}[action.Redirect.GetResponseCode()]
		if code == 0 {
			code = 301
		}
		w.directResponse(t, r, to, code, w.location(action.Redirect, r, to.route.GetMatch()))
	case *routev3.Route_DirectResponse:
		w.directResponse(t, r, to, int(action.DirectResponse.GetStatus()), "")
	case nil:
		if to.secure {
			w.directResponse(t, r, to, http.StatusMovedPermanently, "https://"+r.authority+r.path)
			return
		}
		w.end(t, Outcome{Fate: Refused, Status: 404, Flag: "NR", Details: "route_not_found"})
	default:
		w.unjudged(t, "the action of route "+to.route.GetName())
	}
}

// directResponse responds for a route. The route's response headers can set the location.
func (w *walk) directResponse(t trail, r *request, to chosen, status int, location string) {
	if isRedirect := status >= http.StatusMultipleChoices && status < http.StatusBadRequest; isRedirect {
		for _, option := range to.route.GetResponseHeadersToAdd() {
			if strings.EqualFold(option.GetHeader().GetKey(), "location") &&
				(location == "" || appendAction(option) == corev3.HeaderValueOption_OVERWRITE_IF_EXISTS_OR_ADD) {
				location = headerValue(option)
			}
		}
	}
	w.respond(t, r, Outcome{Status: status, Details: "direct_response", Location: location})
}

// location is where a redirect leads (Envoy source/common/http/utility.cc).
func (w *walk) location(to *routev3.RedirectAction, r *request, match *routev3.RouteMatch) string {
	scheme, host, path := r.scheme, r.authority, r.path
	if to.GetHttpsRedirect() {
		scheme = "https"
	}
	if s := to.GetSchemeRedirect(); s != "" {
		scheme = s
	}
	name, port := splitPort(host)
	if scheme != r.scheme && (port == ":80" && r.scheme == "http" || port == ":443" && r.scheme == "https") {
		port = ""
	}
	if to.GetHostRedirect() != "" {
		name, port = to.GetHostRedirect(), ""
	}
	if to.GetPortRedirect() != 0 {
		port = ":" + strconv.Itoa(int(to.GetPortRedirect()))
	}
	only, query, asks := strings.Cut(path, "?")
	switch {
	case to.GetPathRedirect() != "":
		only = to.GetPathRedirect()
		asks = asks && !strings.Contains(only, "?")
	case to.GetPrefixRewrite() != "":
		only = to.GetPrefixRewrite() + only[min(len(matched(match, only)), len(only)):]
	case to.GetRegexRewrite() != nil:
		only = w.proxy.replace(to.GetRegexRewrite(), only)
	}
	if only != "" && only[0] != '/' {
		only = "/" + only
	}
	if asks && !to.GetStripQuery() {
		only += "?" + query
	}
	return scheme + "://" + name + port + only
}

// share is a cluster that a part of the calls goes to.
type share struct {
	cluster string
	of      float64
	weight  *routev3.WeightedCluster_ClusterWeight // nil: it is the only one
}

func (w *walk) forward(t trail, r *request, to chosen, action *routev3.RouteAction) {
	var shares []share
	switch by := action.GetClusterSpecifier().(type) {
	case *routev3.RouteAction_Cluster:
		shares = []share{{cluster: by.Cluster, of: 1}}
	case *routev3.RouteAction_ClusterHeader:
		name, _ := r.header(by.ClusterHeader)
		shares = []share{{cluster: name, of: 1}}
	case *routev3.RouteAction_WeightedClusters:
		total := 0.0
		for _, c := range by.WeightedClusters.GetClusters() {
			total += float64(c.GetWeight().GetValue())
		}
		for _, c := range by.WeightedClusters.GetClusters() {
			name := c.GetName()
			if c.GetClusterHeader() != "" {
				name, _ = r.header(c.GetClusterHeader())
			}
			if c.GetWeight().GetValue() > 0 {
				shares = append(shares, share{name, float64(c.GetWeight().GetValue()) / total, c})
			}
		}
	}
	if len(shares) == 0 {
		w.unjudged(t, "the way that Envoy selects the cluster for route "+to.route.GetName())
		return
	}
	if w.proxy.needsCredential(action.GetRegexRewrite(), r.path) {
		w.unjudged(t, "the rewrite of a masked path")
		return
	}
	notFound := 503
	switch action.GetClusterNotFoundResponseCode() {
	case routev3.RouteAction_NOT_FOUND:
		notFound = 404
	case routev3.RouteAction_INTERNAL_SERVER_ERROR:
		notFound = 500
	}
	for _, s := range shares {
		t.effects.weighted = s.weight
		w.upstream(t.part(s.of).toBackend(s.weight, to.picker), s.cluster, notFound, w.rewritten(r, to, action, s.weight, s.cluster))
	}
}

// proxyTCP is the TCP proxy: bytes go to a cluster, or to the one that a filter has
// chosen for the connection.
func (w *walk) proxyTCP(t trail, config *tcpv3.TcpProxy, chosen string) {
	if chosen == "" {
		chosen = config.GetCluster()
	}
	weighted := config.GetWeightedClusters().GetClusters()
	if chosen != "" || len(weighted) == 0 {
		w.upstream(t, chosen, 0, w.call)
		return
	}
	total := 0.0
	for _, c := range weighted {
		total += float64(c.GetWeight())
	}
	for _, c := range weighted {
		if c.GetWeight() > 0 {
			w.upstream(t.part(float64(c.GetWeight())/total), c.GetName(), 0, w.call)
		}
	}
}
