package routespec

import gw "sigs.k8s.io/gateway-api/apis/v1"

// BackendRefs returns the backends of a Gateway API route's spec, without its mirrors. Any other spec has none.
func BackendRefs(spec any) (backends []gw.BackendRef) {
	switch spec := spec.(type) {
	case *gw.HTTPRouteSpec:
		for _, rule := range spec.Rules {
			for _, b := range rule.BackendRefs {
				backends = append(backends, b.BackendRef)
			}
		}
	case *gw.GRPCRouteSpec:
		for _, rule := range spec.Rules {
			for _, b := range rule.BackendRefs {
				backends = append(backends, b.BackendRef)
			}
		}
	case *gw.TLSRouteSpec:
		for _, rule := range spec.Rules {
			backends = append(backends, rule.BackendRefs...)
		}
	case *gw.TCPRouteSpec:
		for _, rule := range spec.Rules {
			backends = append(backends, rule.BackendRefs...)
		}
	}
	return backends
}
