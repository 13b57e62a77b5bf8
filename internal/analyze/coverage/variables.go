package coverage

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/istiodenv"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// checkOverriddenVariables reports a change of --set-env whose effect is not modeled, or whose name is misspelled.
func (c *Comparison) checkOverriddenVariables() {
	before, after := c.Base.Mesh.Snapshot.Overrides.Env, c.Head.Mesh.Snapshot.Overrides.Env
	for _, name := range sets.List(sets.KeySet(before).Union(sets.KeySet(after))) {
		was, wasSet := before[name]
		is, isSet := after[name]
		if was == is {
			continue
		}
		isUnmodeled := func(v *mesh.View) bool { return slices.Contains(v.Flags.Unknown, name) }
		inBase, inHead := slices.ContainsFunc(c.Base.Mesh.Views, isUnmodeled), slices.ContainsFunc(c.Head.Mesh.Views, isUnmodeled)
		var message effect.Message
		switch meant := meantVariable(name); {
		case meant != "" && isSet:
			message = effect.Problem("istiod has no variable %s.", name).Next("Did you mean %s?", effect.Wording(meant))
		case meant == "" && (inBase != inHead || inHead && wasSet && isSet):
			message = effect.Problem("the effect of istiod variable %s is not modeled.", name).Next("Try the change in a test cluster.")
		default:
			continue
		}
		c.gaps.Add(effect.Bind(effect.Unknown("variable-not-modeled", result.Ref{}, message), is))
	}
}

// meantVariable returns the variable of which a name is a misspelling, or "".
func meantVariable(name string) string {
	if istiodenv.IsListed(name) {
		return ""
	}
	for _, known := range slices.Sorted(maps.Keys(istiodenv.Analyzed())) {
		if snapshot.Nearly(known, name) {
			return known
		}
	}
	return ""
}
