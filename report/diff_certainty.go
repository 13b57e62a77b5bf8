package report

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// provenCauses are the causes of proxy changes that a report can state. The others are only inferred, and are often wrong.
type provenCauses struct {
	onlyEdit string           // that istiod reads; empty if there are several
	ofSize   sets.Set[string] // the inputs that are proven to cause most of the bytes that are attributed to them
}

func newProvenCauses(d *result.Diff) provenCauses {
	p := provenCauses{onlyEdit: onlyEdit(d.Inputs), ofSize: sets.New[string]()}
	balance := map[string]int64{} // proven minus inferred bytes
	for i := range d.Changes {
		c := &d.Changes[i]
		bytes, proven := 1+max(c.MostBytes, -c.LeastBytes), p.of(c)
		for _, id := range c.Inputs {
			if !slices.Contains(proven, id) {
				balance[id] -= bytes
			}
		}
		for _, id := range proven {
			balance[id] += bytes
		}
		for id := range c.BytesByInput {
			p.ofSize.Insert(id)
		}
	}
	for _, added := range d.New {
		if len(added.Inputs) == 1 { // the workload, or the edit that gives it proxies
			balance[added.Inputs[0]] += added.Bytes.Total * int64(len(added.Proxies))
		}
	}
	for id, bytes := range balance {
		if bytes > 0 {
			p.ofSize.Insert(id)
		}
	}
	if d.LargeGrowth != nil && d.LargeGrowth.Confirmed {
		p.ofSize.Insert(d.LargeGrowth.Inputs[0])
	}
	return p
}

func onlyEdit(inputs []result.Input) (id string) {
	for i := range inputs {
		if len(inputs) > 1 && effect.OnlyRelabels(&inputs[i]) {
			continue
		}
		if id != "" {
			return ""
		}
		id = inputs[i].ID
	}
	return id
}

// of returns the IDs of the proven causes of a change.
func (p provenCauses) of(c *result.Change) []string {
	switch {
	case c.Measured:
		return c.Inputs
	case p.onlyEdit != "":
		return []string{p.onlyEdit}
	}
	return c.DefinedBy
}
