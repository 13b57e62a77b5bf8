package dataplane

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
)

// RejectionSearch finds the rejected resources of many proxies. Sidecars with the same patches and routes fail alike,
// so it checks one of them for each kind of inbound and outbound setup.
type RejectionSearch struct {
	network *Network
	budget  BuildBudget
	checked map[string]*CheckedConfig
}

// CheckedConfig is the result for the inbound or outbound configuration of similar proxies.
type CheckedConfig struct{ Rejections []*Rejection }

// RejectionSearchLimit describes a search that skipped some proxies.
const RejectionSearchLimit = "the mesh is too large to check whether Envoy accepts the configuration of every sidecar"

// SearchRejections starts a search.
func (n *Network) SearchRejections() *RejectionSearch {
	return &RejectionSearch{network: n, checked: map[string]*CheckedConfig{"": {}}}
}

// Check returns the same pointer for proxies that fail alike, or nil if the search has reached its limit.
func (s *RejectionSearch) Check(proxy *mesh.Proxy, scope *result.Scope, via calls.Via) *CheckedConfig {
	n, inbound, key := s.network, via == calls.Inbound, ""
	if n.HasValidator() { // any policy can make a difference
		key = fmt.Sprintf("%p", n.EnvoyOf(proxy, via))
	} else if n.RejectionRisk(proxy) != (Risk{}) {
		key = patchProfile(proxy, scope, inbound) + fmt.Sprint(n.InvalidSettings(proxy))
	}
	if s.checked[key] == nil && (n.HasValidator() || s.budget.Spend(proxy, scope, inbound)) {
		s.checked[key] = &CheckedConfig{n.Rejections(n.EnvoyOf(proxy, via))}
	}
	return s.checked[key]
}

// patchProfile is equal for proxies whose inbound, or outbound, resources are patched in the same way.
func patchProfile(proxy *mesh.Proxy, s *result.Scope, inbound bool) string {
	if !inbound || proxy.Kind == mesh.RouterProxy {
		return s.ID
	}
	key := []any{proxy.Namespace, proxy.Version, EnvoyFiltersOf(proxy)}
	for _, target := range proxy.Targets {
		key = append(key, target.TargetPort, target.Port.Protocol)
	}
	return fmt.Sprintln(key...)
}

// BuildBudget limits how many proxy configurations one search builds.
type BuildBudget struct{ services int }

// Spend reports whether another configuration may be built. An inbound one costs about as much as 20 outbound services.
func (b *BuildBudget) Spend(proxy *mesh.Proxy, s *result.Scope, inbound bool) bool {
	const limit, inboundCost = 50_000, 20
	allowed := b.services < limit || proxy.Kind == mesh.RouterProxy
	if b.services += inboundCost; !inbound && proxy.Kind != mesh.RouterProxy {
		b.services += len(s.Resources.CDS)
	}
	return allowed
}
