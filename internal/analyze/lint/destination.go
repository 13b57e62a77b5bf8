package lint

import (
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// destination is where an object says that its route leads to a dead end.
type destination struct {
	object result.Ref
	field  string // of the destination; empty: not found
	port   bool   // it names a port
}

// destinationOf finds the destination in the object that a dead end is of, or in its
// delegate.
func (p *Pass) destinationOf(d *deadEnd) destination {
	for _, view := range p.Mesh.Views {
		for _, vs := range view.VirtualServices {
			if vs.Ref() != d.route {
				continue
			}
			for i, route := range vs.Spec.GetHttp() {
				if route.GetFault().GetAbort().GetPercentage().GetValue() == 100 {
					continue // no call comes so far
				}
				if found, ok := inRoutes(vs, "http", i, route.GetRoute(), d); ok {
					return found
				}
			}
			for i, route := range vs.Spec.GetTls() {
				if found, ok := inRoutes(vs, "tls", i, route.GetRoute(), d); ok {
					return found
				}
			}
			for i, route := range vs.Spec.GetTcp() {
				if found, ok := inRoutes(vs, "tcp", i, route.GetRoute(), d); ok {
					return found
				}
			}
		}
	}
	return destination{object: d.route}
}

// inRoutes finds the destination of a dead end in the weighted routes of the n-th route
// of a section.
func inRoutes[R interface {
	GetDestination() *networking.Destination
}](vs *mesh.VirtualService, section string, n int, routes []R, d *deadEnd) (destination, bool) {
	for i, route := range routes {
		to := route.GetDestination()
		if to.GetHost() == d.Host && to.GetSubset() == d.Subset && (to.GetPort() == nil || int(to.GetPort().GetNumber()) == d.Port) {
			object, field := vs.Destination(section, n, i)
			return destination{object, field, to.GetPort() != nil}, true
		}
	}
	return destination{}, false
}
