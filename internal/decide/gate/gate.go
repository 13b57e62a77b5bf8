// Package gate decides whether a check passes.
//
// All commands follow one rule. A proven failure fails the check. Otherwise, if anything that could
// affect the result was skipped, truncated or not attributed, the check is incomplete. Only a complete
// analysis passes.
//
// Other packages do not choose exit codes. They record a result.Gap, which blocks if its Kind is Unread
// or if Blocks is set. Every output format lists the blocking gaps.
package gate

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// decide is the rule of the package comment.
func decide(provenFailure, incomplete bool) result.GateResult {
	switch {
	case provenFailure:
		return result.GateFailed
	case incomplete:
		return result.GateIncomplete
	}
	return result.GatePassed
}

// Mesh decides a check of a single mesh. While input is unread, a failure is not proven: the unread
// document might define the very Service or subset that appears to be missing.
func Mesh(failed bool, diagnostics []result.Diagnostic, gaps []result.Gap) result.GateResult {
	unread := hasUnread(diagnostics, gaps)
	return decide(failed && !unread, unread || firstBlocking(gaps, false) != nil)
}

// Lint fails on a finding of the given severity or worse. With any other threshold, no finding fails.
func Lint(l *result.Lint, threshold result.Severity) result.GateResult {
	failing := result.Severities[:slices.Index(result.Severities, threshold)+1]
	failed := slices.ContainsFunc(l.Findings, func(f result.Finding) bool { return slices.Contains(failing, f.Severity) })
	return Mesh(failed, l.Diagnostics, l.Gaps)
}

// Test fails if a request has an unexpected outcome.
func Test(t *result.TestReport) result.GateResult {
	unread := hasUnread(t.Diagnostics, t.Gaps)
	return decide(t.Failed > 0 && !unread, unread || t.NotJudged > 0 || firstBlocking(t.Gaps, true) != nil)
}

// Explain fails if the request fails.
func Explain(e *result.Explanation) result.GateResult {
	unknown := !e.Outcome.Judged || hasUnread(nil, e.Gaps)
	return decide(!e.Outcome.Works && !unknown, unknown || firstBlocking(e.Gaps, true) != nil)
}

// Verify fails if a proxy's configuration differs from the prediction. A proxy that could not be read makes the check incomplete.
func Verify(a *result.Audit, v *result.Verification) result.GateResult {
	if v.Totals.Unread > 0 {
		return result.GateIncomplete
	}
	return Mesh(v.Totals.Differ > 0, a.Diagnostics, a.Gaps)
}

// Blocking returns the gaps that make an analysis incomplete.
func Blocking(gaps []result.Gap) []result.Gap {
	return slices.DeleteFunc(slices.Clone(gaps), func(g result.Gap) bool { return !g.Blocking() })
}

func hasUnread(diagnostics []result.Diagnostic, gaps []result.Gap) bool {
	return result.LeftOut(diagnostics) || slices.ContainsFunc(gaps, func(g result.Gap) bool { return g.Kind == result.Unread })
}

func firstBlocking(gaps []result.Gap, checksRequests bool) *result.Gap {
	for i := range gaps {
		if g := &gaps[i]; g.Blocking() && (checksRequests || g.Blocks != result.BlocksRequests) {
			return g
		}
	}
	return nil
}
