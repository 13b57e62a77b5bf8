package plugin

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/accept"
	"github.com/mesh-audit/mesh-audit/internal/gate"
)

// checkAssumptions repeats a passing comparison with other assumptions about what is deployed, because an assumption can hide a failure.
func (o *diffOptions) checkAssumptions(ctx context.Context, g *global, d *result.Diff) error {
	if len(o.gates) == 0 {
		return nil
	}
	o.tryValuesFiles(ctx, g, d)
	if gate.Passes(d, o.gates) {
		o.omitUnconfirmed(ctx, g, d)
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
	allPass := true
	for _, trial := range trials {
		var with *result.Diff
		base, head, err := trial.Read(ctx)
		if err == nil {
			with, err = o.analyze(ctx, g, base, head)
		}
		if err != nil {
			allPass = false
			continue
		}
		if gaps := gate.FailsWithValues(trial.Files, with, o.gates); len(gaps) > 0 {
			d.Gaps = slices.Concat(settled.Gaps, gaps)
			accept.Apply(d, o.accepted, o.rootPaths(ctx))
			return
		}
		allPass = allPass && gate.Passes(with, o.gates)
	}
	if allPass {
		d.Gaps = slices.Concat(settled.Gaps, gate.PassesWithValues())
	}
}

// omitUnconfirmed leaves out the paths that nothing is known to deploy. An input that makes no sense without them confirms them.
func (o *diffOptions) omitUnconfirmed(ctx context.Context, g *global, d *result.Diff) {
	base, head, omitted, err := o.sides.ReadConfirmed(ctx, d.Summary.Changed > 0)
	if err == nil && len(omitted) > 0 {
		var without *result.Diff
		if without, err = o.analyze(ctx, g, base, head); err == nil {
			d.Gaps = append(d.Gaps, gate.HiddenBy(omitted, without, o.gates)...)
			accept.Apply(d, o.accepted, o.rootPaths(ctx))
		}
	}
}
