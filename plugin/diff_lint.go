package plugin

import (
	"github.com/mesh-audit/mesh-audit/audit/lint"
	"github.com/mesh-audit/mesh-audit/audit/result"
)

// startLint begins to compare the lint findings of both sides. The returned function adds them to the report.
func (o *diffOptions) startLint(before, after diffSide, narrowed bool) func(*result.Diff) {
	skipped := "lint checks are skipped when diff compares only selected proxies"
	switch {
	case narrowed:
	case before.computed == nil || after.computed == nil:
		skipped = "lint checks cannot run on a saved scope report; compare with a snapshot or manifests instead"
	case o.seen != nil: // the comparison first attributes the traffic to workloads
		return func(d *result.Diff) { lint.Compare(before.computed, after.computed, d, o.rules) }
	default:
		return lint.Start(before.computed, after.computed, o.rules)
	}
	return func(d *result.Diff) { d.Findings.NotJudged = skipped }
}
