package report

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/reason"
)

// diffView looks things up in a Diff.
type diffView struct {
	*result.Diff
	reasons   reason.List
	inputs    map[string]*result.Input
	groups    map[string]*result.DiffGroup
	audiences map[string]*result.Audience
	decides   map[string]bool // inputs that add or remove proxies, affect a changed resource, or change an outcome, even temporarily
	proven    provenCauses
	told      map[string]bool // inputs whose edited fields the report has already described
	clients   map[string]result.ClientGroup
	accessOf  map[*result.CallChange][]*result.AccessChange

	ranked              []*result.CallChange // see worstFirst; built on first use
	failing             *failingClients      // built on first use
	failsOnlyOnDeclared bool                 // --fail-on unreachable matches, and lost does not

	isPart     bool                        // see only
	included   map[*result.CallChange]bool // the requests of a part
	citesEdits bool                        // a cause has the edited line instead of the resource's first line
	citations  *citations                  // nil unless a finding is being worded
	named      int                         // how many causes a sentence names
}

func viewOf(d *result.Diff) *diffView {
	v := &diffView{
		Diff: d, inputs: map[string]*result.Input{}, groups: map[string]*result.DiffGroup{}, audiences: map[string]*result.Audience{},
		decides: map[string]bool{}, told: map[string]bool{}, proven: newProvenCauses(d), named: namedClients,
	}
	v.reasons = reason.Recorded(d)
	v.failsOnlyOnDeclared = v.matchesCondition(unreachableCondition) && !v.matchesCondition("lost")
	v.clients = d.ClientsByGroup()
	v.indexAccess()
	for _, list := range [][]result.OneSided{d.Gone, d.New} {
		for i := range list {
			for _, id := range list[i].Inputs {
				v.decides[id] = true
			}
		}
	}
	for i := range d.Calls {
		for _, id := range d.Calls[i].Causes {
			v.decides[id] = true
		}
	}
	for i := range d.Changes {
		for id := range d.Changes[i].BytesByInput {
			v.decides[id] = true
		}
		for _, id := range v.proven.of(&d.Changes[i]) {
			v.decides[id] = true
		}
	}
	for _, h := range d.Order.Hazards {
		v.decides[h.First], v.decides[h.Then] = true, true
	}
	for i := range d.Inputs {
		v.inputs[d.Inputs[i].ID] = &d.Inputs[i]
	}
	for i := range d.Groups {
		v.groups[d.Groups[i].ID] = &d.Groups[i]
	}
	for i := range d.Audiences {
		v.audiences[d.Audiences[i].ID] = &d.Audiences[i]
	}
	return v
}
