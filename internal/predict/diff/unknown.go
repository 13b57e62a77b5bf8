package diff

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// markUnknown marks the inputs of which istiod reads what is not modelled.
func (c *comparer) markUnknown() {
	before, after := unmodelled(c.base), unmodelled(c.head)
	hasUnknownProduct := map[string]bool{}
	for i := range c.out.Generated {
		if g := &c.out.Generated[i]; !g.Assumed && len(before[objectOf(g.Ref())])+len(after[objectOf(g.Ref())]) > 0 {
			hasUnknownProduct[g.ID] = true
		}
	}
	for i := range c.out.Inputs {
		in := &c.out.Inputs[i]
		o := objectOf(in.Ref())
		was, is := before[o], after[o]
		switch {
		case c.head.isIstiod(o) && in.Base.IsZero() && c.base.anyIstiodHas(before, is):
		case c.base.isIstiod(o) && in.Head.IsZero() && c.head.anyIstiodHas(after, was):
		case in.Base.IsZero() && len(is) > 0 && c.head.lacksOnlyBackends(o): // the comparison of requests decides
		case c.setsControlPlane(in):
			// Much of it is modelled: what counts is what has come, gone or cannot be named.
			in.Unknown = !maps.Equal(was, is) || len(is) > 0 && in.Text == ""
		default:
			in.Unknown = len(was)+len(is) > 0 || hasUnknownProduct[in.ID]
		}
		if in.Unknown {
			c.out.Summary.Unknown++
		}
	}
}

// setsControlPlane reports whether an input is a setting, or an object that holds some.
func (c *comparer) setsControlPlane(in *result.Input) bool {
	if in.Kind != result.InputObject || in.Ref().Kind == "ConfigMap" {
		return true
	}
	return c.base.isIstiod(objectOf(in.Ref())) || c.head.isIstiod(objectOf(in.Ref()))
}

// lacksOnlyBackends reports whether all limitations of a route are for backends that are not modeled, such as missing InferencePools.
func (s *side) lacksOnlyBackends(route object) bool {
	return !slices.ContainsFunc(s.Gaps, func(g result.Gap) bool {
		return g.Kind == result.Unmodelled && objectOf(g.Object) == route && g.Code != "unmodeled-backend"
	})
}

func (s *side) isIstiod(o object) bool {
	return slices.ContainsFunc(s.Mesh.ControlPlanes, func(istiod result.ControlPlane) bool { return objectOf(istiod.Ref) == o })
}

// anyIstiodHas reports whether one istiod has all the wanted limitations.
// A revision that is installed or removed beside that istiod adds no unknown.
func (s *side) anyIstiodHas(limitations map[object]map[string]bool, wanted map[string]bool) bool {
	return slices.ContainsFunc(s.Mesh.ControlPlanes, func(istiod result.ControlPlane) bool {
		return sets.KeySet(limitations[objectOf(istiod.Ref)]).IsSuperset(sets.KeySet(wanted))
	})
}

// unmodelled is what is said of objects that are not, or not wholly, modelled and
// may touch a proxy.
func unmodelled(s *side) map[object]map[string]bool {
	out := map[object]map[string]bool{}
	for i := range s.Gaps {
		g := &s.Gaps[i]
		if g.Kind != result.Unmodelled || g.Beside || !g.All && len(g.Proxies) == 0 {
			continue
		}
		o := objectOf(g.Object)
		if out[o] == nil {
			out[o] = map[string]bool{}
		}
		out[o][g.Text] = true
	}
	return out
}
