package lint

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// subject is a rule and the resource that it reports.
type subject struct {
	rule    string
	object  snapshot.Key
	cluster string
}

func (f *finding) subject() subject {
	return subject{f.Rule, inventory.KeyOf(f.Object), f.Object.Cluster}
}

func subjectsOf(findings []*finding) map[subject]bool {
	subjects := map[subject]bool{}
	for _, f := range findings {
		subjects[f.subject()] = true
	}
	return subjects
}

// addAssumedFindings runs the rules again with the assumed workloads, and adds the findings with a new subject.
// One run would not be enough: an assumed server hides the error of a route to a Service that does not exist.
func addAssumedFindings(out *result.Lint, known map[subject]bool, o Options) error {
	computed, err := compute(o.Assumed, &o)
	if err != nil {
		return err
	}
	p := judged(computed, &o)
	findings, accepted := p.told()
	isKnown := func(f *finding) bool { return known[f.subject()] }
	findings = slices.DeleteFunc(findings, isKnown)
	for _, f := range findings {
		f.markAssumed()
	}
	o.FixCost = nil // it compares with the mesh that lacks these workloads
	err = p.addFindings(out, findings, slices.DeleteFunc(accepted, isKnown), o)
	slices.SortStableFunc(out.Findings, func(x, y result.Finding) int { return compare(&x, &y) })
	return err
}
