package lint

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/edit"
)

// maxServicesForCosts limits the time for a mesh that has few scopes or narrow Sidecars, and so needs no excerpts.
const maxServicesForCosts = 500

// addFixCosts records what each fix breaks. A comparison takes as long as a diff, so a large mesh gets none.
func (p *Pass) addFixCosts(report *result.Lint, o *Options) error {
	hasFix := func(f result.Finding) bool { return len(f.Fix) > 0 && f.Rule != injectionByAnnotation.ID } // its fix changes no proxy
	if o.FixCost == nil || !slices.ContainsFunc(report.Findings, hasFix) {
		return nil
	}
	report.FixCostsSkipped = p.isLarge() || len(p.Mesh.Snapshot.Services) > maxServicesForCosts
	if report.FixCostsSkipped {
		return nil
	}
	costs := map[result.Fix]*result.Cost{} // findings can share a fix
	for i := range report.Findings {
		if !hasFix(report.Findings[i]) {
			continue
		}
		for j, fix := range report.Findings[i].Fix {
			if costs[fix] == nil {
				fixed, err := edit.Apply(p.input(), &fix)
				if err != nil {
					return err
				}
				costs[fix], err = o.FixCost(fixed)
				if err != nil {
					return err
				}
			}
			report.Findings[i].Fix[j].Cost = costs[fix]
		}
	}
	return nil
}
