package gate

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Blocks returns a test for the changed requests that keep a condition from passing. Without conditions, every change does.
func Blocks(conditions []Condition) func(*result.CallChange) bool {
	return func(call *result.CallChange) bool {
		alone := &result.Diff{Calls: []result.CallChange{*call}}
		return len(conditions) == 0 || slices.ContainsFunc(conditions, func(c Condition) bool {
			return c.subject == requests && (call.Fate == result.CallUnjudged && !c.implied || c.match(alone) != "")
		})
	}
}

// Access never fails. It is incomplete for the same input as a test.
func Access(r *result.AccessReport) result.GateResult {
	return Test(&result.TestReport{Diagnostics: r.Diagnostics, Gaps: r.Gaps})
}
