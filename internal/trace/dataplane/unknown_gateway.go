package dataplane

import (
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// IsAbsentGateway reports whether a reference to a Gateway is a mistake, such as one that lacks the Gateway's namespace.
func (n *Network) IsAbsentGateway(key snapshot.Key) bool {
	answer := n.MeshInventory().Object(key)
	hasName := func(g *snapshot.Config[*networking.Gateway]) bool {
		return g.Ref().Name == key.Name && !g.Placeholder()
	}
	return answer.Presence == inventory.Absent || answer.Missing() && slices.ContainsFunc(n.Mesh.Views[0].Gateways, hasName)
}

// UnknownGateway returns a Gateway outside the input that might serve a request, if the request ends at a gateway without a route.
// The Gateway is named by the client's route, or by another VirtualService for the host.
func (n *Network) UnknownGateway(p *Path, route result.Ref, host string) (gateway snapshot.Key, found bool) {
	at := p.Last().Flow.At
	if !at.IsGateway() || p.Last().Backend().Host != "" {
		return snapshot.Key{}, false
	}
	namesHost := func(pattern string) bool { return pattern != "*" && hostname.Within(host, pattern) } // "*" is usually for ingress
	for _, vs := range at.Proxy().View.VirtualServices {
		isForHost := vs.Ref() == route || slices.ContainsFunc(vs.Spec.GetHosts(), namesHost)
		if !isForHost || !routespec.IsExportedTo(vs, at.Namespace) {
			continue
		}
		for _, key := range inventory.GatewaysOf(vs) {
			if n.isUnknownGateway(key) {
				return key, true
			}
		}
	}
	return snapshot.Key{}, false
}

func (n *Network) isUnknownGateway(key snapshot.Key) bool {
	if gateway := snapshot.Find(n.Mesh.Snapshot.Gateways, key); gateway != nil {
		return gateway.Placeholder()
	}
	return n.MeshInventory().Object(key).Presence != inventory.Present && !n.IsAbsentGateway(key)
}
