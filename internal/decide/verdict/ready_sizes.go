package verdict

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// sizesConfirm reports whether the size limits alone give the result of a comparison, both for its meshes and for the ready ones.
// It traces no requests. With 360 nodes, that saves two fifths of the CPU time of a new Service's diff.
func (o Options) sizesConfirm(current *result.Diff, readyBase, readyHead *input.Mesh) (bool, error) {
	outcome := o.resultOf(current)
	o.Conditions = gate.SizeLimits(o.Conditions)
	if len(o.Conditions) == 0 || outcome == result.GateIncomplete || o.resultOf(current) != outcome {
		return false, nil
	}
	var isConfirmed bool
	var err error
	if outcome == result.GatePassed {
		isConfirmed, err = o.staysBelowCeilings(readyHead)
	} else {
		isConfirmed, err = o.worstProxyFails(current, readyBase, readyHead)
	}
	if err != nil || isConfirmed {
		return isConfirmed, err
	}
	return o.sizesGive(outcome, readyBase, readyHead)
}

// staysBelowCeilings needs no base. It is false if a condition limits growth instead.
func (o Options) staysBelowCeilings(head *input.Mesh) (bool, error) {
	limitsGrowth := func(c gate.Condition) bool {
		_, isCeiling := c.Ceiling()
		return !isCeiling
	}
	if slices.ContainsFunc(o.Conditions, limitsGrowth) {
		return false, nil
	}
	sizes, err := audit.Run(head.Snapshot, audit.Options{Select: o.Select, WithZtunnels: true, Brief: true, Sizes: true})
	if err != nil {
		return false, err
	}
	lowest, _ := gate.LowestCeiling(o.Conditions)
	ceiling, _ := lowest.Ceiling()
	return !slices.ContainsFunc(sizes.Groups, func(g result.Group) bool { return g.Bytes.Total > ceiling }), nil
}

// worstProxyFails predicts only one existing proxy that exceeds a limit in the comparison.
func (o Options) worstProxyFails(current *result.Diff, base, head *input.Mesh) (bool, error) {
	position := slices.IndexFunc(current.Overruns, func(overrun result.Overrun) bool {
		return overrun.Measure == result.MeasureProxy && overrun.Accepted == nil
	})
	if position < 0 {
		return false, nil
	}
	worst := &current.Overruns[position]
	o.Select = change.SelectionOfGroup(current, worst.Group)
	o.Conditions = slices.DeleteFunc(slices.Clone(o.Conditions), func(c gate.Condition) bool { return c.String() != worst.Condition })
	return o.sizesGive(result.GateFailed, base, head)
}

func (o Options) sizesGive(outcome result.GateResult, base, head *input.Mesh) (bool, error) {
	before, after, err := o.predict(base, head, withoutMessages)
	if err != nil {
		return false, err
	}
	sizes := change.CompareConfig(before.Side, after.Side)
	o.addOverruns(sizes, head, after.Audit)
	return o.resultOf(sizes) == outcome, nil
}
