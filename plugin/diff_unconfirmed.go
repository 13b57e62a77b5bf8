package plugin

import (
	"context"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/accept"
	"github.com/mesh-audit/mesh-audit/internal/gate"
)

// checkUnconfirmed repeats a passing comparison without the paths that nothing is known to deploy, because they can hide a failure.
func (o *diffOptions) checkUnconfirmed(ctx context.Context, g *global, d *result.Diff) error {
	if len(o.gates) == 0 || !gate.Passes(d, o.gates) {
		return nil
	}
	base, head, omitted, err := o.sides.ReadConfirmed(ctx, d.Summary.Changed > 0)
	if err == nil && len(omitted) > 0 {
		var without *result.Diff
		if without, err = o.analyze(ctx, g, base, head); err == nil {
			d.Gaps = append(d.Gaps, gate.HiddenBy(omitted, without, o.gates)...)
			accept.Apply(d, o.accepted, o.rootPaths(ctx))
		}
	}
	return ctx.Err() // an input that makes no sense without the paths confirms them
}
