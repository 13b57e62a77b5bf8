package snapshot

import gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

// Hostnames returns the host names that a route or the listeners of a Gateway specify.
func (r *Routing) Hostnames() (hosts []string) {
	var names []gatewayv1.Hostname
	switch spec := r.Spec.(type) {
	case *gatewayv1.HTTPRouteSpec:
		names = spec.Hostnames
	case *gatewayv1.GRPCRouteSpec:
		names = spec.Hostnames
	case *gatewayv1.TLSRouteSpec:
		names = spec.Hostnames
	case *gatewayv1.GatewaySpec:
		for _, l := range spec.Listeners {
			if l.Hostname != nil {
				names = append(names, *l.Hostname)
			}
		}
	}
	for _, name := range names {
		hosts = append(hosts, string(name))
	}
	return hosts
}
