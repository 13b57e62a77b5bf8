package lint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

var routeTypeMismatch = &Rule{
	ID: "MA1007", Name: "route-type-mismatch", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Gateway", "Pod"},
	Run: func(p *Pass) {
		for view, vs := range p.written() {
			if len(sections(vs)) > 0 { // its delegates may be missing
				p.wrongSection(view, vs)
			}
		}
	},
}

// wrongSection looks for gateways whose servers for a VirtualService's hosts all take
// another kind of routes than it has. A server that redirects to HTTPS takes HTTP routes and
// uses none of them.
func (p *Pass) wrongSection(view *mesh.View, vs *mesh.VirtualService) {
	has, routed := sections(vs), p.hasRoutes(vs)
	for g, proxy := range p.gateways() {
		if proxy.View != view {
			continue
		}
		var take []string
		var server *scope.Server
		redirects := false
		for _, s := range p.serversOf(proxy, vs) {
			if s.Spec.GetTls().GetHttpsRedirect() {
				redirects = true
			} else {
				take = append(take, sectionOf(s))
				if server == nil || hostname.MoreSpecific(hostFor(s, vs), hostFor(server, vs)) {
					server = s
				}
			}
		}
		if server == nil || routed && !redirects || slices.ContainsFunc(take, func(section string) bool { return slices.Contains(has, section) }) {
			if server = p.unopened(proxy, vs); server == nil {
				continue
			}
		}
		p.Report(result.Finding{
			Object: vs.Ref(), Field: "spec." + has[0], Symptom: "a refused connection, or HTTP 404 (response flag NR)",
			Message: fmt.Sprintf("%s routes do not match the protocol of Gateway %s", strings.Join(has, " and "), server.GatewayName()),
			Cause:   fmt.Sprintf("The Gateway's %s (%s) accepts only %s routes.", server.Field(), server.Protocol, sectionOf(server)),
		}, g)
	}
}

// unopened is a server that passes on TLS for a host which a VirtualService has, too, and gets no routes
// for that by any: another server takes those for HTTP. nil: there is none.
func (p *Pass) unopened(router *mesh.Proxy, vs *mesh.VirtualService) *scope.Server {
	if len(vs.Spec.GetTls()) > 0 { // the protocol is right; MA2001 reports routes that the gateway does not see
		return nil
	}
	for _, s := range p.serversOf(router, vs) {
		for _, host := range vs.Spec.GetHosts() {
			host = strings.ToLower(host)
			if sectionOf(s) == "tls" && slices.Contains(s.SNIHosts(), host) && !slices.ContainsFunc(p.scoper(router.View).GatewayVirtualServices(router.Namespace, s.GatewayName()), func(other *mesh.VirtualService) bool {
				return len(other.Spec.GetTls())+len(other.Spec.GetTcp()) > 0 && slices.Contains(s.Common(other), host)
			}) {
				return s
			}
		}
	}
	return nil
}

// sections are the kinds of routes that a VirtualService has.
func sections(vs *mesh.VirtualService) (out []string) {
	for name, n := range map[string]int{"http": len(vs.Spec.GetHttp()), "tls": len(vs.Spec.GetTls()), "tcp": len(vs.Spec.GetTcp())} {
		if n > 0 {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// sectionOf is the kind of routes that a server takes (Istio
// pilot/pkg/networking/core/gateway.go).
func sectionOf(s *scope.Server) string {
	switch {
	case s.HTTP():
		return "http"
	case s.Passthrough():
		return "tls"
	}
	return "tcp"
}

// serversOf are the servers of a router that take a VirtualService's hosts.
func (p *Pass) serversOf(router *mesh.Proxy, vs *mesh.VirtualService) (out []*scope.Server) {
	merged := p.merged(router)
	if merged == nil {
		return nil
	}
	for _, port := range merged.Ports {
		for _, s := range port.Servers {
			if slices.Contains(vs.Spec.GetGateways(), s.GatewayName()) && serves(s, vs) {
				out = append(out, s)
			}
		}
	}
	return out
}

// serves reports a host in common.
func serves(s *scope.Server, vs *mesh.VirtualService) bool { return hostFor(s, vs) != "" }

// hostFor is the most specific host of a server that a VirtualService has in common; empty: none.
func hostFor(s *scope.Server, vs *mesh.VirtualService) (out string) {
	for _, host := range s.Hosts {
		name := host[strings.Index(host, "/")+1:]
		if slices.ContainsFunc(vs.Spec.GetHosts(), func(h string) bool { return hostname.Overlap(name, h) }) && (out == "" || hostname.MoreSpecific(name, out)) {
			out = name
		}
	}
	return out
}
