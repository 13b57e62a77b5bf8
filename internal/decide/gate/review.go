package gate

import "github.com/mesh-audit/mesh-audit/audit/result"

// NeedsReview reports whether the report of one environment is worth a pull request comment.
func NeedsReview(d *result.Diff) bool {
	return d.Result != result.GatePassed || differs(d) || len(d.Findings.New)+len(d.Warnings) > 0
}

// BlocksMerge reports whether a condition matches or the analysis is incomplete. Without conditions, a difference alone does not block.
func BlocksMerge(d *result.Diff) bool {
	return d.Result == result.GateIncomplete || d.Result == result.GateFailed && len(d.Gates) > 0
}
