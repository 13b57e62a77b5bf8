package plugin

import (
	"github.com/mesh-audit/mesh-audit/audit/lint"
	"github.com/mesh-audit/mesh-audit/audit/result"
)

// findings tells what lint finds in one of the meshes only.
func (o *diffOptions) findings(before, after diffSide, narrowed bool, d *result.Diff) {
	switch {
	case narrowed:
		d.Findings.NotJudged = "lint checks are skipped when diff compares only selected proxies"
	case before.computed == nil || after.computed == nil:
		d.Findings.NotJudged = "lint checks cannot run on a saved scope report; compare with a snapshot or manifests instead"
	default:
		lint.Compare(before.computed, after.computed, d, o.rules)
	}
}
