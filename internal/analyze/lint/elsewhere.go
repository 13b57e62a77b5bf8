package lint

import (
	"iter"
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
)

// gatewaysElsewhere reports a VirtualService for gateways whose pods run elsewhere: no proxy here has its
// routes, and they are judged as they are written.
func (p *Pass) gatewaysElsewhere(view *mesh.View, vs *mesh.VirtualService) bool {
	if p.whole() || p.hasRoutes(vs) {
		return false
	}
	return slices.ContainsFunc(vs.Spec.GetGateways(), func(name string) bool {
		if name == "mesh" {
			return false
		}
		for _, proxy := range p.gateways() {
			if merged := p.merged(proxy); proxy.View == view && merged != nil && slices.Contains(merged.Names, name) {
				return proxy.Pod != nil && proxy.Pod.Placeholder()
			}
		}
		return true
	})
}

// aim is a destination to which routes for gateways elsewhere lead.
type aim struct {
	*networking.Destination
	view *mesh.View
	at   destination
}

// aims are those of routes that calls come to.
func (p *Pass) aims() iter.Seq[aim] {
	return func(yield func(aim) bool) {
		for view, vs := range p.written() {
			if !p.gatewaysElsewhere(view, vs) {
				continue
			}
			for i, route := range vs.Spec.GetHttp() {
				if route.GetFault().GetAbort().GetPercentage().GetValue() != 100 && !aimsOf(view, vs, "http", i, route.GetRoute(), yield) {
					return
				}
				if slices.ContainsFunc(routespec.Matches(vs, i), routespec.Match.IsUnconditional) {
					break
				}
			}
			for i, route := range vs.Spec.GetTls() {
				if !aimsOf(view, vs, "tls", i, route.GetRoute(), yield) {
					return
				}
			}
			for i, route := range vs.Spec.GetTcp() {
				if !aimsOf(view, vs, "tcp", i, route.GetRoute(), yield) {
					return
				}
			}
		}
	}
}

func aimsOf[R interface {
	GetDestination() *networking.Destination
	GetWeight() int32
}](view *mesh.View, vs *mesh.VirtualService, section string, n int, routes []R, yield func(aim) bool) bool {
	for i, route := range routes {
		if len(routes) > 1 && route.GetWeight() == 0 {
			continue
		}
		object, field := vs.Destination(section, n, i)
		if !yield(aim{route.GetDestination(), view, destination{object, field, route.GetDestination().GetPort() != nil}}) {
			return false
		}
	}
	return true
}
