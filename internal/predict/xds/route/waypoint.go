package route

import (
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// Waypoint returns the HTTP routes that a waypoint has for a port of one of its services, and the VirtualServices that
// contribute to them (WP-12; Istio pilot/pkg/networking/core/listener_waypoint.go).
func (b *Builder) Waypoint(s *scope.Scope, p *mesh.Proxy, host string, port int) (out []*routev3.Route, from []*mesh.VirtualService) {
	o := &routeOptions{scope: s, proxy: p, port: port, gateway: meshGateway, service: s.Service}
	behaviors := &b.View.Behaviours.HBONE
	for _, vs := range s.WaypointRoutes(host) {
		before := len(out)
		for i, http := range vs.Spec.GetHttp() {
			routes, last := b.httpRoutes(vs, http, o)
			b.noteOwner(routes, vs, i)
			out = append(out, routes...)
			if last {
				break
			}
		}
		if len(out) > before {
			from = append(from, vs)
		}
		if !behaviors.MergedRoutes && (len(vs.Spec.GetHttp()) > 0 || !behaviors.TCPRoutes) {
			break
		}
	}
	return out, from
}

// WaypointDefault returns the action for a waypoint's port without routes. svc is nil for pod addresses.
func (b *Builder) WaypointDefault(s *scope.Scope, svc *mesh.Service, cluster string) *routev3.RouteAction {
	var key defaultKey
	if rule := s.InboundDestinationRule(svc); rule != nil && b.View.Behaviours.HBONE.DefaultRouteHash {
		key.hash = rule.Spec.GetTrafficPolicy().GetLoadBalancer().GetConsistentHash()
	}
	action := b.defaultRoute(key).GetRoute()
	action.ClusterSpecifier = &routev3.RouteAction_Cluster{Cluster: cluster}
	return action
}

// WaypointReasons name the resources behind a VirtualService that a waypoint applies.
func (b *Builder) WaypointReasons(vs *mesh.VirtualService) []result.ReasonID {
	applied := b.Rec.Included(result.Reason{Rule: "WP-12", Object: vs.Ref(), Text: "this resource defines routes for a service that " +
		"uses the waypoint"})
	return append([]result.ReasonID{applied}, b.originReasons(vs)...)
}
