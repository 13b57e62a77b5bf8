package gate

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// NeedsReview reports whether the report of one environment is worth a pull request comment.
func NeedsReview(d *result.Diff) bool {
	results := len(d.Calls) + len(d.Findings.New) + d.Summary.WithoutProxy + d.Summary.ToAmbient + d.Summary.Unknown
	warns := slices.ContainsFunc(d.Warnings, func(w result.Warning) bool { return !w.Unchanged })
	// Such a gap blocks the check of access, even if the conditions omit that check.
	mayOpenAccess := slices.ContainsFunc(d.Gaps, func(g result.Gap) bool { return g.Blocks != "" && g.Accepted == nil })
	hasRisk := warns || mayOpenAccess || d.LargeGrowth != nil || d.Order.Unsafe != ""
	return d.Result != result.GatePassed || hasRisk || results > 0 || changesMoreThanPods(d)
}

// changesMoreThanPods ignores the configuration that follows from replacing or scaling pods, as every new image does.
func changesMoreThanPods(d *result.Diff) bool {
	isWorkload := map[string]bool{}
	for i := range d.Inputs {
		in := &d.Inputs[i]
		isWorkload[in.ID] = (effect.IsWorkload(in.Ref().Kind) || in.Ref().Kind == "Pod") && in.Text == "" // a text describes istiod's settings
	}
	return slices.ContainsFunc(d.Changes, func(c result.Change) bool {
		listsPods := c.Type == "eds" || c.Type == "wds"
		return !listsPods && slices.ContainsFunc(c.Inputs, func(id string) bool { return !isWorkload[id] })
	})
}

// BlocksMerge reports whether a condition matches or the analysis is incomplete. Without conditions, a difference alone does not block.
func BlocksMerge(d *result.Diff) bool {
	return d.Result == result.GateIncomplete || d.Result == result.GateFailed && len(d.Gates) > 0
}
