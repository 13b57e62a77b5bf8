package lint

import (
	"fmt"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// A gateway joins the routes of all objects for a host in the order of their creation, and
// moves those that take all to the end (Istio pilot/pkg/networking/core/gateway.go
// buildGatewayHTTPRouteConfig, SortVHostRoutes).
var routeTakenAtGateway = &Rule{
	ID: "MA2016", Name: "route-taken-at-gateway", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"VirtualService", "HTTPRoute", "Gateway"},
	Run: func(p *Pass) {
		told := map[lostRoute]bool{}
		for s, proxy := range p.scopes() {
			if proxy.Kind != mesh.RouterProxy {
				continue
			}
			for _, r := range s.Resources.RDS {
				joined := p.joined(proxy, p.merged(proxy).RouteServers(r.Name))
				for _, host := range slices.Sorted(maps.Keys(joined)) {
					p.takenAt(host, joined[host], told)
				}
			}
		}
	},
}

// joined are the objects of whose routes a router makes virtual hosts, by host, in order.
func (p *Pass) joined(proxy *mesh.Proxy, servers []*scope.Server) map[string][]*mesh.VirtualService {
	out := map[string][]*mesh.VirtualService{}
	for _, server := range servers {
		for _, vs := range p.scoper(proxy.View).GatewayVirtualServices(proxy.Namespace, server.GatewayName()) {
			for _, host := range server.Common(vs) {
				if !slices.Contains(out[host], vs) {
					out[host] = append(out[host], vs)
				}
			}
		}
	}
	return out
}

// lostRoute is a route that others keep calls from.
type lostRoute struct {
	vs, by    *mesh.VirtualService
	route, of int
}

// takenAt tells of routes for a host to which no call comes, as those of another object take
// theirs, and do something else with them.
func (p *Pass) takenAt(host string, list []*mesh.VirtualService, told map[lostRoute]bool) {
	if len(list) < 2 {
		return
	}
	some, all := routespec.Earlier{}, routespec.Earlier{} // which each call fits come last
	for _, vs := range list {
		var here []routespec.Match
		for i := range vs.Spec.GetHttp() {
			here = append(here, routespec.Matches(vs, i)...)
			if here[len(here)-1].IsUnconditional() {
				break
			}
		}
		for _, at := range here {
			before := some
			if at.IsCatchAll() {
				before = all
			}
			by := before.Covering(at)
			if by == nil || by.SameAction(at) {
				continue
			}
			if lost := (lostRoute{vs, by.VirtualService, at.Route, by.Route}); !told[lost] {
				told[lost] = true
				object, field := vs.Route("http", at.Route, "")
				p.Report(result.Finding{
					Object: object, Field: field,
					Message: fmt.Sprintf("route for %s is unreachable at the gateway", host),
					Cause:   fmt.Sprintf("%s matches the same requests and %s.", routeName(by, object), whyFirst(by, vs)),
				})
			}
		}
		for _, at := range here {
			if at.IsCatchAll() {
				all.Add(at)
			} else {
				some.Add(at)
			}
		}
	}
}

// whyFirst says why the routes of its object come before those of another.
func whyFirst(at *routespec.Match, other *mesh.VirtualService) string {
	switch first := at.VirtualService; {
	case first.Created == 0 && other.Created == 0, other.Created < 0:
		return "takes precedence unless it is created after this resource"
	case first.Created < other.Created:
		return "takes precedence because it is older"
	}
	return "comes first"
}
