package wds

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Location is where a client or an endpoint runs.
type Location struct {
	Locality
	Node string
}

// Tier is a value of istio.workload.LoadBalancing.Scope.
type Tier = uint32

// The scopes that istiod uses.
const (
	sameRegion  Tier = 1
	SameZone    Tier = 2
	sameSubzone Tier = 3
	SameNode    Tier = 4
	sameNetwork Tier = 6
)

// Within returns the part of a location that a scope compares.
func (l Location) Within(scope Tier) Location {
	switch scope {
	case SameNode:
		return Location{Node: l.Node}
	case sameRegion:
		l.Zone, l.Subzone = "", ""
	case SameZone:
		l.Subzone = ""
	}
	return Location{Locality: l.Locality}
}

// Tiers returns the scopes within one network in which ztunnel looks for endpoints, narrowest first (ztunnel src/state.rs).
func (lb *LoadBalancing) Tiers() (tiers []Tier) {
	for _, scope := range slices.Backward(lb.RoutingPreference) {
		if scope != sameNetwork {
			tiers = append(tiers, scope)
		}
	}
	return tiers
}

// NodeLocality returns the locality in the labels of a node, which can be nil.
func NodeLocality(node *snapshot.Node) Locality {
	if node == nil {
		return Locality{}
	}
	return Locality{node.Labels[corev1.LabelTopologyRegion], node.Labels[corev1.LabelTopologyZone], node.Labels["topology.istio.io/subzone"]}
}

// UsesOtherNetworks reports whether ztunnel selects the workloads that stand for other networks. They have no node or locality,
// and every preference that istiod sends for failover starts with the network.
func (lb *LoadBalancing) UsesOtherNetworks(hasLocalEndpoints bool) bool {
	return lb.Mode != Strict && (lb.Mode != Failover || !hasLocalEndpoints)
}
