package plugin

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/input"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/accept"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
)

// checkAssumptions repeats a passing comparison with other assumptions about what is deployed, because an assumption can hide a failure.
func (o *diffOptions) checkAssumptions(ctx context.Context, g *global, d *result.Diff) error {
	if len(o.gates) == 0 {
		return nil
	}
	o.tryValuesFiles(ctx, g, d)
	if gate.Passes(d, o.gates) {
		unconfirmed, adopted := o.sides.DeploymentTrials(d.Summary.Changed > 0)
		o.omitPaths(ctx, g, d, unconfirmed, gate.HiddenBy)
		o.omitPaths(ctx, g, d, adopted, gate.NewlyDeployed)
	}
	return ctx.Err()
}

// tryValuesFiles compares the charts that were rendered with their defaults again, with the values files in the repository.
func (o *diffOptions) tryValuesFiles(ctx context.Context, g *global, d *result.Diff) {
	trials, awaitsTrials := o.sides.ValuesTrials()
	if len(trials) == 0 {
		return
	}
	settled := *d
	if settled.Gaps = slices.DeleteFunc(slices.Clone(d.Gaps), awaitsTrials); !gate.Passes(&settled, o.gates) {
		return
	}
	var failures []result.Gap
	allConclusive := true
	for _, trial := range trials {
		gaps, conclusive := o.runTrial(ctx, g, trial)
		failures, allConclusive = append(failures, gaps...), allConclusive && conclusive
	}
	if allConclusive {
		d.Gaps = settled.Gaps
	}
	if allConclusive && len(failures) == 0 {
		d.Gaps = append(d.Gaps, gate.PassesWithValues()...)
	}
	d.Gaps = append(d.Gaps, failures...)
	accept.Apply(d, o.accepted, o.rootPaths(ctx))
}

// runTrial returns the gaps that report a failure with the trial's values. A trial that neither fails nor passes is not conclusive.
func (o *diffOptions) runTrial(ctx context.Context, g *global, trial input.Trial) (failures []result.Gap, conclusive bool) {
	base, head, err := trial.Read(ctx)
	if err != nil {
		return nil, false
	}
	with, err := o.analyze(ctx, g, base, head)
	if err != nil {
		return nil, false
	}
	if passes, failures := gate.WithValues(trial.Files, with, o.gates); !passes {
		return failures, len(failures) > 0
	}
	known := len(with.Gaps)
	err = o.checkOtherNamespaces(ctx, g, base, head, with)
	return with.Gaps[known:], err == nil
}

// omitPaths compares the meshes without some paths, and adds the gaps for a failure. An input that makes no sense without
// the paths confirms that they are deployed.
func (o *diffOptions) omitPaths(
	ctx context.Context, g *global, d *result.Diff, trial input.Trial, gaps func([]string, *result.Diff, []gate.Condition) []result.Gap,
) {
	if len(trial.Files) == 0 {
		return
	}
	if base, head, err := trial.Read(ctx); err == nil {
		if without, err := o.analyze(ctx, g, base, head); err == nil {
			d.Gaps = append(d.Gaps, gaps(trial.Files, without, o.gates)...)
			accept.Apply(d, o.accepted, o.rootPaths(ctx))
		}
	}
}
