package audit

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/diff"
)

// PushCosts returns what istiod sends to the proxies of the given revisions for each trigger.
func (c *Computation) PushCosts(triggers []diff.Trigger, revisions []string) []diff.PushCost {
	a := *c.Audit
	served := map[string]bool{}
	for i := range a.Proxies {
		served[a.Proxies[i].Group] = slices.Contains(revisions, a.Proxies[i].Revision)
	}
	a.Groups = slices.DeleteFunc(slices.Clone(a.Groups), func(g result.Group) bool { return !served[g.ID] || g.Proxies == 0 })
	if !c.options.Details {
		c.addUses(&a, triggers)
	}
	return diff.PushCosts(&a, triggers)
}

// addUses records in a copy of the audit which of the triggers' resources each scope depends on.
// Options.Details would also do that, but it hashes every resource of the mesh.
func (c *Computation) addUses(a *result.Audit, triggers []diff.Trigger) {
	a.Objects = nil
	for i := range triggers {
		a.Objects = append(a.Objects, result.Object{Ref: triggers[i].Object})
	}
	index := &assembly{out: a}
	index.indexObjects()
	uses := map[string][]uint32{}
	for _, b := range slices.Concat(c.batches...) {
		for _, s := range b.projection.Scopes {
			uses[s.ID] = index.uses(s)
		}
	}
	a.Scopes = slices.Clone(a.Scopes)
	for i := range a.Scopes {
		a.Scopes[i].Uses = uses[a.Scopes[i].ID]
	}
}
