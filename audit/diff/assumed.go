package diff

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/unseen"
)

// withoutAnyService returns an audit in which the sizes of real proxies omit unseen.AnyService, as those of the scope command do.
// The size of an assumed sidecar includes it, so that importing a namespace is growth.
func withoutAnyService(a *result.Audit) *result.Audit {
	if !slices.ContainsFunc(a.Services, func(s result.Service) bool { return s.Proxies > 0 && unseen.IsAnyService(s.Host, "") }) {
		return a
	}
	out := *a
	out.Groups = slices.Clone(a.Groups)
	scopes := map[string]*result.Scope{}
	for i := range a.Scopes {
		scopes[a.Scopes[i].ID] = &a.Scopes[i]
	}
	isReal := map[string]bool{}
	for i := range a.Proxies {
		if a.Proxies[i].AssumedFor == "" {
			isReal[a.Proxies[i].Group] = true
		}
	}
	sizes := map[listID]int64{}
	for i := range out.Groups {
		g := &out.Groups[i]
		if !isReal[g.ID] {
			continue
		}
		for _, xdsType := range result.CommonTypes {
			list := *scopes[g.Scope].Resources.Of(xdsType)
			size, known := sizes[idOfList(list)]
			if !known {
				size = anyServiceBytes(list)
				sizes[idOfList(list)] = size
			}
			*g.Bytes.Of(xdsType) -= size
			g.Bytes.Total -= size
			out.Mesh.Totals.Bytes -= size * int64(g.Proxies)
		}
	}
	return &out
}

func anyServiceBytes(list []*result.Resource) (size int64) {
	for _, r := range list {
		if unseen.IsAnyService(r.Service, r.Name) {
			size += r.Bytes
		}
	}
	return size
}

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
