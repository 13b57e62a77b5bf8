package diff

import (
	"maps"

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
		if c.setsControlPlane(in) {
			// Much of it is modelled: what counts is what has come, gone or cannot be named.
			in.Unknown = !maps.Equal(was, is) || len(is) > 0 && in.Text == ""
		} else {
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
	for _, s := range []*side{c.base, c.head} {
		for i := range s.Mesh.ControlPlanes {
			if objectOf(s.Mesh.ControlPlanes[i].Ref) == objectOf(in.Ref()) {
				return true
			}
		}
	}
	return false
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
