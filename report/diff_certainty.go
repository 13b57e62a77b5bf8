package report

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// confirmedCauses returns the inputs whose effect is more than inferred.
func confirmedCauses(d *result.Diff) sets.Set[string] {
	confirmed := sets.New[string]()
	for i := range d.Changes {
		confirmed.Insert(slices.Collect(maps.Keys(d.Changes[i].BytesByInput))...)
	}
	for i := range d.Calls {
		if !d.Calls[i].Unconfirmed {
			confirmed.Insert(d.Calls[i].Causes...)
		}
	}
	if d.LargeGrowth != nil && d.LargeGrowth.Confirmed {
		confirmed.Insert(d.LargeGrowth.Inputs[0])
	}
	return confirmed
}

// probably returns that word and a space if one of the causes of a proxy change is only inferred. Otherwise, it returns "".
func (v *diffView) probably(causes ...string) string {
	if len(v.Inputs) > 1 && !v.confirmed.HasAll(causes...) {
		return "probably "
	}
	return ""
}
