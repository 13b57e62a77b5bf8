package explain

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// balancerCauses explains why a gateway rejects the connections of its load balancer.
func (t *traced) balancerCauses() []result.Cause {
	if f, network := t.step.Flow, t.ways.Network(); f.Balanced != nil && f.Origin == nil {
		if text := network.BalancerMismatch(f.At, f.Balanced); text != "" {
			return []result.Cause{{Object: network.Balancer(f.At, f.Balanced).Object, Field: "metadata.annotations", Text: text}}
		}
		b := network.Balancer(f.At, f.Balanced)
		if b.HidesClient && t.step.Outcome.Reason == dataplane.DeniedByPolicy && f.At.AddressPolicy(netip.Addr.IsValid, b.ProxyProtocol) != "" {
			text := "connections arrive from " + string(b.Source) + " instead of the client's"
			return []result.Cause{{Object: b.Object, Text: text}}
		}
	}
	return nil
}

// unusedTLSRoutes returns the VirtualServices for the target that have tls routes, although their server on a port uses tcp routes.
func (x *explainer) unusedTLSRoutes(gateway *mesh.Proxy, port int) (out []result.Cause) {
	for _, merged := range cmp.Or(x.causes.Gateways(gateway), &scope.MergedGateway{}).Ports {
		for _, s := range merged.Servers {
			if s.Port != port || s.HTTP() || s.Passthrough() {
				continue
			}
			for _, vs := range gateway.View.VirtualServices {
				if vs.MadeOf == nil && len(vs.Spec.GetTls()) > 0 && len(vs.Spec.GetTcp()) == 0 && specific(vs, x.target.Host) > 0 &&
					slices.Contains(vs.Spec.GetGateways(), s.GatewayName()) && len(s.Common(vs)) > 0 {
					out = append(out, result.Cause{Object: vs.Ref(), Field: "spec.tls", Text: "Gateway " + s.GatewayName() +
						" does not pass TLS through on this port, so it ignores tls routes. Use a tcp route for the gateway"})
				}
			}
		}
	}
	return out
}

// hiddenConnectionRoutes returns the tls and tcp routes for the target that exportTo hides from a gateway's servers on a port.
func (x *explainer) hiddenConnectionRoutes(gateway *mesh.Proxy, port int) (out []result.Cause) {
	for _, merged := range cmp.Or(x.causes.Gateways(gateway), &scope.MergedGateway{}).Ports {
		for _, s := range merged.Servers {
			if s.Port != port || s.HTTP() {
				continue
			}
			wouldRoute := func(vs *mesh.VirtualService) bool {
				hasHost := specific(vs, cmp.Or(x.target.SNI, x.target.Host)) > 0
				if s.Passthrough() {
					return len(vs.Spec.GetTls()) > 0 && hasHost
				}
				return len(vs.Spec.GetTcp()) > 0 && (hasHost || s.Spec.GetTls() == nil) // plain TCP has no host name
			}
			out = append(out, x.causes.HiddenRoutes(gateway, s, wouldRoute)...)
		}
	}
	return slices.Compact(out)
}
