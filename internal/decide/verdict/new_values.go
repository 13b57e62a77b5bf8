package verdict

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// triedValues is the passing report for a new values file.
type triedValues struct {
	trial  render.Trial
	report *result.Diff
}

// tryNewValues renders the new values files that would make the result incomplete, and returns the unused files with those cleared
// whose requests work. It ignores the user's conditions, because a new environment has no request to lose and no size to compare with.
// It also returns the reports of those files.
func (o Options) tryNewValues(ctx context.Context, read *input.Pair) (_ []render.UnusedFile, passed []triedValues, _ error) {
	o = o.widened()
	o.skipsLint = true                                                  // under an assumption, a finding proves no mistake
	o.Conditions, _ = parseConditions([]string{gate.DefaultConditions}) // they are valid
	inEveryPhase := func(ctx context.Context, p *input.Pair) (comparison, error) {
		return o.inWorstHookPhase(ctx, p, o.inEveryOrder)
	}
	unused := slices.Clone(read.Unused)
	for i := range unused {
		file := &unused[i]
		if file.Trial == nil || file.Relevance != render.MayBeDeployed {
			continue
		}
		c, err := o.under(ctx, *file.Trial, read, inEveryPhase)
		if err != nil {
			return nil, nil, err
		}
		if c.report == nil || !effect.HasProxies(c.report) {
			continue
		}
		decision := gate.Decide(c.report, o.Conditions)
		if decision.Result == result.GatePassed {
			file.Relevance = render.Irrelevant
			passed = append(passed, triedValues{*file.Trial, c.report})
		} else {
			file.Gap = effect.MessageOf(file.Gap).Explain("With these values, %s.", describeTrial(decision)).Describe(file.Gap)
		}
	}
	return unused, passed, nil
}
