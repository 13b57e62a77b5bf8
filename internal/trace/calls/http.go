package calls

import (
	"net/http"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
)

// manager is an HTTP connection manager.
type manager struct {
	config  *hcmv3.HttpConnectionManager
	filters []httpFilter
	inline  *table // nil: it asks for a route configuration by name
	step    Step   // of the connection manager itself, for a request that it ends
}

func (c *chain) http(config *hcmv3.HttpConnectionManager) *manager {
	if c.manager == nil {
		c.manager = &manager{config: config}
		for i, f := range c.message.GetFilters() {
			if c.filters[i] == proto.Message(config) {
				c.manager.step = Step{Stage: NetworkFilter, Name: f.GetName(), Message: f, Index: i, Of: len(c.filters)}
			}
		}
		for _, f := range config.GetHttpFilters() {
			c.manager.filters = append(c.manager.filters, newFilter(f, c.memo))
		}
		if rc := config.GetRouteConfig(); rc != nil {
			c.manager.inline = newTable(rc, nil)
		}
	}
	return c.manager
}

// routesOf is the route configuration of a manager; nil: the proxy does not have it.
func (p *Proxy) routesOf(m *manager) *table {
	if m.inline != nil {
		return m.inline
	}
	return p.tables[m.config.GetRds().GetRouteConfigName()]
}

// chosen is where a request was led to. A request without a route still passes the
// filters, which may refuse it first.
type chosen struct {
	config *routev3.RouteConfiguration
	host   *routev3.VirtualHost // nil: none
	route  *routev3.Route       // nil: none
	secure bool                 // it has to come by TLS, and does not
	quiet  bool                 // the router does not add x-envoy-original-* headers
	picker string               // the name of the filter that calls endpoint pickers, if the route configures it
}

// perFilter is the most specific configuration that a route has for a filter.
func (c *chosen) perFilter(name string) *anypb.Any {
	for _, configs := range []map[string]*anypb.Any{c.route.GetTypedPerFilterConfig(), c.host.GetTypedPerFilterConfig(),
		c.config.GetTypedPerFilterConfig()} {
		if config := configs[name]; config != nil {
			return config
		}
	}
	return nil
}

// http takes a request through a connection manager: its route is looked for first,
// then the filters see it, and the last of them sends it where the route leads.
func (w *walk) http(t trail, m *manager) {
	w.manager = m
	if !w.speaksHTTP(m.config) {
		details := "codec_error"
		if w.call.ProxyHeader != nil {
			details = UnexpectedProxyHeader
		}
		w.end(t, Outcome{Fate: Refused, Status: http.StatusBadRequest, Flag: "DPE", Details: details})
		return
	}
	r, failure := w.parse(m.config)
	if mappers := m.config.GetLocalReplyConfig().GetMappers(); len(mappers) > 0 {
		w.replies = &replies{w.proxy, mappers, r}
	}
	routes := w.proxy.routesOf(m)
	if failure == nil {
		failure = w.normalize(m.config, routes, r)
	}
	name := m.config.GetRds().GetRouteConfigName()
	switch {
	case failure != nil:
		w.end(t.step(m.step), *failure)
	case routes == nil && w.proxy.LacksRoutes && name != "":
		w.filters(t.step(Step{Stage: Routes, Name: name, Of: len(w.proxy.tables)}), m, r, chosen{})
	case routes == nil:
		w.unjudged(t.step(Step{Stage: Routes, Name: name, Of: len(w.proxy.tables)}), "route configuration "+name)
	default:
		t = t.step(Step{Stage: Routes, Name: routes.message.GetName(), Message: routes.message, Of: len(w.proxy.tables)})
		w.virtualHost(t, m, r, routes)
	}
}

// normalize prepares a parsed request for routing. It returns the response of the connection manager, or nil. routes can be nil.
func (w *walk) normalize(hcm *hcmv3.HttpConnectionManager, routes *table, r *request) *Outcome {
	var config *routev3.RouteConfiguration
	if routes != nil {
		config = routes.message
	}
	w.manageHeaders(hcm, config, r)
	r.authority, r.ignoresParameters = normalAuthority(hcm, r.authority, w.call.Destination.Port()),
		config.GetIgnorePathParametersInPathMatching()
	var problem string
	var version Version
	if strings.Contains(r.path, ";") {
		version = w.proxy.version()
	}
	switch r.path, problem = normalPath(hcm, r.path, version); {
	case problem == normalizationRedirect && !r.grpc:
		return &Outcome{Fate: Answered, Status: http.StatusTemporaryRedirect, Details: normalizationFailed, Location: r.path}
	case problem != "":
		return &Outcome{Fate: Refused, Status: http.StatusBadRequest, Details: normalizationFailed}
	}
	return nil
}

func (w *walk) virtualHost(t trail, m *manager, r *request, routes *table) {
	to := chosen{config: routes.message}
	authority := r.authority
	if name := routes.message.GetVhostHeader(); name != "" {
		authority, _ = r.header(name)
	}
	i := routes.host(authority)
	if i < 0 {
		w.filters(t.step(Step{Stage: VirtualHost, Of: routes.size()}), m, r, to)
		return
	}
	to.host = routes.at(i)
	t = t.step(Step{Stage: VirtualHost, Name: to.host.GetName(), Message: to.host, Index: i, Of: routes.size()})
	to.secure = r.scheme != "https" && (to.host.GetRequireTls() == routev3.VirtualHost_ALL ||
		to.host.GetRequireTls() == routev3.VirtualHost_EXTERNAL_ONLY && !r.internal)
	switch {
	case to.secure:
		w.filters(t, m, r, to)
	case to.host.GetMatcher() != nil:
		w.unjudged(t, "the route matcher of "+to.host.GetName())
	default:
		w.route(t, m, r, to)
	}
}

// route takes the first route that matches. One that takes a fraction only leaves
// the rest to those after it.
func (w *walk) route(t trail, m *manager, r *request, to chosen) {
	list := to.host.GetRoutes()
	for i, route := range list {
		v, share := w.matches(route.GetMatch(), r)
		if v == no || share == 0 {
			continue
		}
		step := Step{Stage: Route, Name: route.GetName(), Message: route, Index: i, Of: len(list)}
		if v == maybe {
			w.unjudged(t.step(step), "the match conditions of route "+route.GetName())
			return
		}
		to := to
		to.route = route
		w.filters(t.part(share).step(step), m, r.fresh(), to)
		if share == 1 {
			return
		}
		t = t.part(1 - share)
	}
	w.filters(t.step(Step{Stage: Route, Of: len(list)}), m, r, to)
}

// again looks for the route anew, as a filter has left what routes ask for. One that takes a
// fraction only, or depends on what is not known, is left to the first choice.
func (w *walk) again(t trail, r *request, to chosen) (trail, chosen) {
	if to.host == nil || to.secure || to.host.GetMatcher() != nil {
		return t, to
	}
	list := to.host.GetRoutes()
	for i, route := range list {
		v, share := w.matches(route.GetMatch(), r)
		if v == no || share == 0 {
			continue
		}
		if v == yes && share == 1 && route != to.route {
			to.route = route
			t = t.step(Step{Stage: Route, Name: route.GetName(), Message: route, Index: i, Of: len(list)})
		}
		return t, to
	}
	if to.route != nil {
		to.route, t = nil, t.step(Step{Stage: Route, Of: len(list)})
	}
	return t, to
}
