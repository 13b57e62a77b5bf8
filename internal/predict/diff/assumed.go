package diff

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// noteAssumedSidecars states the assumption. Reports show it by default only if such a sidecar changes.
func (c *comparer) noteAssumedSidecars() {
	if s := c.out.Summary; s.AssumedSidecars > 0 {
		c.out.Gaps = append(c.out.Gaps, result.Gap{Kind: result.Assumed, Counted: s.AssumedChanged > 0,
			Text: "the input lacks some workloads, so their sidecars and Services are assumed. Sizes omit the other Services of your cluster"})
	}
}

// markUnapplied marks the edited resources that have no effect only because no proxy of either mesh receives them.
func (c *comparer) markUnapplied() {
	for i := range c.out.Inputs {
		in := &c.out.Inputs[i]
		in.NoProxy = in.Changes == 0 && !c.base.applies(in.Ref()) && !c.head.applies(in.Ref())
	}
}

// applies is true for the kinds whose receivers the audit does not show.
func (s *side) applies(ref result.Ref) bool {
	switch {
	case ref.Kind == "Sidecar":
		return slices.ContainsFunc(s.Scopes, func(scope result.Scope) bool { return objectOf(scope.By) == objectOf(ref) })
	case ref.Kind == "Namespace":
		return slices.ContainsFunc(s.Proxies, func(p result.Proxy) bool { return p.Namespace == ref.Name || p.Kind == result.Ztunnel })
	case ref.Kind == "ServiceEntry":
		return s.byRef[objectOf(ref)] != nil
	case slices.Contains(namespaced, ref.Kind):
		isRoot := slices.ContainsFunc(s.Mesh.ControlPlanes, func(c result.ControlPlane) bool { return c.RootNamespace == ref.Namespace })
		return slices.ContainsFunc(s.Proxies, func(p result.Proxy) bool {
			return isRoot || p.Namespace == ref.Namespace || p.Kind == result.Ztunnel
		})
	}
	return len(s.Proxies) > 0
}
