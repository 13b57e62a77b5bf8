package wds

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// Location is where a client or an endpoint runs.
type Location struct {
	Locality
	Node string
}

// Scope is a value of istio.workload.LoadBalancing.Scope.
type Scope = uint32

// The scopes that istiod uses.
const (
	sameRegion  Scope = 1
	SameZone    Scope = 2
	sameSubzone Scope = 3
	SameNode    Scope = 4
	sameNetwork Scope = 6
)

// Within returns the part of a location that a scope compares.
func (l Location) Within(scope Scope) Location {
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
func (lb *LoadBalancing) Tiers() (tiers []Scope) {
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
