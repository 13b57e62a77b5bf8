package lint

import (
	"fmt"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// A warning at most: what stands before the gateway may answer HTTPS by itself. With
// numTrustedProxies it surely may: then istiod's redirects are for requests that came there
// in plaintext only (Envoy source/common/http/conn_manager_utility.cc, x-forwarded-proto).
var redirectToNowhere = &Rule{
	ID: "MA1030", Name: "redirect-to-nowhere", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Gateway", "VirtualService", "HTTPRoute", "Pod"},
	Run: func(p *Pass) {
		for g, proxy := range p.gateways() {
			merged := p.merged(proxy)
			if merged == nil || proxy.Config.GetGatewayTopology().GetNumTrustedProxies() > 0 {
				continue
			}
			for _, port := range merged.Ports {
				if redirects := p.redirects(proxy, port); len(redirects) > 0 {
					hosts, gateways := p.beside(port)
					p.redirectsToNowhere(g, redirects, hosts, gateways)
					p.routesForRedirected(g, proxy, port, gateways)
				}
			}
		}
	},
}

// redirect leads plain requests for a host to HTTPS, of the same host.
type redirect struct {
	object      result.Ref
	field, host string
	gateway     result.Ref // that takes them
}

// redirects are those of a port, by its servers or by routes.
func (p *Pass) redirects(proxy *mesh.Proxy, port *scope.MergedPort) (out []redirect) {
	if !port.Protocol.IsHTTP() {
		return nil
	}
	for _, s := range port.Servers {
		if s.HTTPSRedirect() {
			for _, host := range s.SNIHosts() {
				out = append(out, redirect{s.Gateway.Ref(), s.Field() + ".tls.httpsRedirect", host, s.Gateway.Ref()})
			}
			continue
		}
		for _, vs := range p.scoper(proxy.View).GatewayVirtualServices(proxy.Namespace, s.GatewayName()) {
			for i, route := range vs.Spec.GetHttp() {
				if to := route.GetRedirect(); to.GetScheme() == "https" && to.GetAuthority() == "" {
					object, field := vs.Route("http", i, ".redirect")
					for _, host := range s.Common(vs) {
						out = append(out, redirect{object, field, host, s.Gateway.Ref()})
					}
				}
			}
		}
	}
	return out
}

// beside are the hosts of all servers that may get requests by HTTPS, and their Gateways: in
// plaintext, too, as a load balancer may end TLS, but not on the port itself.
func (p *Pass) beside(port *scope.MergedPort) (hosts map[string]bool, gateways map[result.Ref]bool) {
	hosts, gateways = map[string]bool{}, map[result.Ref]bool{}
	for _, view := range p.Mesh.Views {
		for _, gateway := range view.Gateways {
			for i, s := range gateway.Spec.GetServers() {
				here := func(on *scope.Server) bool { return on.Gateway == gateway && on.Index == i }
				if s.GetTls().GetHttpsRedirect() || slices.ContainsFunc(port.Servers, here) {
					continue
				}
				gateways[gateway.Ref()] = true
				for _, host := range s.GetHosts() {
					hosts[strings.ToLower(host[strings.Index(host, "/")+1:])] = true
				}
			}
		}
	}
	return hosts, gateways
}

// redirectsToNowhere tells of hosts that no other server has. Files of a part of a mesh may lack
// it, unless the Gateway has others.
func (p *Pass) redirectsToNowhere(g *result.Group, redirects []redirect, hosts map[string]bool, gateways map[result.Ref]bool) {
	for _, r := range redirects {
		served := hosts[r.host]
		for host := range hosts {
			if served = served || hostname.Overlap(host, r.host); served {
				break
			}
		}
		text := fmt.Sprintf("requests for %s are redirected to HTTPS, but no Gateway serves this host over HTTPS", r.host)
		switch {
		case served:
		case p.whole() || gateways[r.gateway]:
			p.Report(result.Finding{Object: r.object, Field: r.field, Message: text, Symptom: "HTTP 301, then a failed HTTPS connection"}, g)
		default:
			p.NotJudged(r.object, "%s", text)
		}
	}
}

// routesForRedirected tells of VirtualServices whose hosts a server redirects, and that no other server
// gives any routes: their clients come back by HTTPS, and get none.
func (p *Pass) routesForRedirected(g *result.Group, proxy *mesh.Proxy, port *scope.MergedPort, gateways map[result.Ref]bool) {
	for _, s := range port.Servers {
		if !s.HTTPSRedirect() || !gateways[s.Gateway.Ref()] { // its servers for HTTPS may be elsewhere
			continue
		}
		for _, vs := range p.scoper(proxy.View).GatewayVirtualServices(proxy.Namespace, s.GatewayName()) {
			for _, host := range s.Common(vs) {
				if hostname.IsWildcard(host) || proxy.View.OfCluster(host) || p.routedBeside(proxy, port, host) || !p.ask(proxy.View) {
					continue
				}
				answer, err := p.explained(proxy, explain.Question{Target: explain.Target{Scheme: "https", Host: host, Port: 443, Path: "/"}, NoFix: true})
				if err != nil || answer.Outcome.Works || len(answer.Why) == 0 || answer.Why[0].Object.IsZero() {
					continue
				}
				why, then := answer.Why[0], "connection closed"
				if answer.Outcome.Status != 0 {
					then = "404 NR"
				}
				p.Report(result.Finding{
					Object: why.Object, Field: why.Field, Symptom: "301, then " + then, Fix: p.Causes.Edits(&why, cause.Site{Proxy: proxy, Asked: host}),
					Message: fmt.Sprintf("requests for %s fail after the redirect to HTTPS", host),
					Cause:   fmt.Sprintf("The routes of %s are not used for HTTPS requests. %s", refText(vs.Ref()), sentence(why.Text)),
				}, g)
			}
		}
	}
}

// routedBeside reports that another server than those of a port has routes for a host, or may have: other
// routers serve it.
func (p *Pass) routedBeside(proxy *mesh.Proxy, port *scope.MergedPort, host string) bool {
	merged := p.merged(proxy)
	for _, other := range merged.Ports {
		for _, s := range other.Servers {
			if other != port && !s.HTTPSRedirect() && slices.ContainsFunc(p.scoper(proxy.View).GatewayVirtualServices(proxy.Namespace, s.GatewayName()), func(vs *mesh.VirtualService) bool {
				return slices.ContainsFunc(s.Common(vs), func(h string) bool { return hostname.Overlap(h, host) })
			}) {
				return true
			}
		}
	}
	for _, view := range p.Mesh.Views {
		for _, gateway := range view.Gateways {
			if !slices.Contains(merged.Names, gateway.Namespace+"/"+gateway.Name) && slices.ContainsFunc(gateway.Spec.GetServers(), func(s *networking.Server) bool {
				return !s.GetTls().GetHttpsRedirect() && slices.ContainsFunc(s.GetHosts(), func(h string) bool { return hostname.Overlap(strings.ToLower(h[strings.Index(h, "/")+1:]), host) })
			}) {
				return true
			}
		}
	}
	return false
}
