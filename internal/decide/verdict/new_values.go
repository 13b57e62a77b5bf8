package verdict

import (
	"context"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// tryNewValues renders the new values files that would make the result incomplete, and clears those with which requests work.
// It ignores the user's conditions, because a new environment has no request to lose and no size to compare with.
func (o Options) tryNewValues(ctx context.Context, base, head *input.Mesh) error {
	o.skipsLint = true                                                  // under an assumption, a finding proves no mistake
	o.Conditions, _ = parseConditions([]string{gate.DefaultConditions}) // they are valid
	for i := range o.Sides.Rendering.Unused {
		file := &o.Sides.Rendering.Unused[i]
		if file.Trial == nil || file.Relevance != render.MayBeDeployed {
			continue
		}
		_, d, err := o.widened().repeat(ctx, *file.Trial, base, head)
		if err != nil {
			return err
		}
		if d == nil || !effect.HasProxies(d) {
			continue
		}
		decision := gate.Decide(d, o.Conditions)
		if decision.Result == result.GatePassed {
			file.Relevance = render.Irrelevant
		} else {
			file.Gap = effect.MessageOf(file.Gap).Explain("With these values, %s.", describeTrial(decision)).Describe(file.Gap)
		}
	}
	return nil
}
