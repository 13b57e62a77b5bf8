package report_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/report"
)

// TestHeadlineAgreesWithExitCode tries every combination of some results with each condition.
func TestHeadlineAgreesWithExitCode(t *testing.T) {
	call := func(c result.CallChange) func(*result.Diff) {
		return func(d *result.Diff) { d.Calls = append(d.Calls, c) }
	}
	gap := func(g result.Gap) func(*result.Diff) { return func(d *result.Diff) { d.Gaps = append(d.Gaps, g) } }
	accepted := &result.Acceptance{Reason: "Intended"}
	results := []func(*result.Diff){
		call(result.CallChange{Fate: result.CallFails, Host: "a", Causes: []string{"i1"}}),
		call(result.CallChange{Fate: result.CallFails, Host: "b", Accepted: accepted}),
		call(result.CallChange{Fate: result.CallUnjudged, Host: "c"}),
		call(result.CallChange{Fate: result.CallWorks, Host: "d", Before: result.Outcome{Status: 403}}),
		gap(result.Gap{Kind: result.Unread, Side: "head"}),
		gap(result.Gap{Kind: result.Unmodelled, Blocks: result.BlocksRequests}),
		gap(result.Gap{Kind: result.Unread, Accepted: accepted}),
		func(d *result.Diff) { d.Findings.New = []result.Finding{{Severity: result.SeverityError}} },
		func(d *result.Diff) { d.Summary.WithoutProxy = 1 },
	}
	implied := map[string]result.GateResult{"BREAKING": result.GateFailed, "FAILED": result.GateFailed, "INCOMPLETE": result.GateIncomplete}
	for _, name := range gate.Names() {
		condition, err := gate.Parse(name)
		if err != nil {
			t.Fatal(err)
		}
		for chosen := range 1 << len(results) {
			d := &result.Diff{Summary: result.DiffSummary{Proxies: 1}, Inputs: []result.Input{{ID: "i1", Base: result.Ref{Name: "removed"}}}}
			for i, add := range results {
				if chosen>>i&1 == 1 {
					add(d)
				}
			}
			want := gate.Diff(d, []gate.Condition{condition})
			label, _, _ := strings.Cut(report.Verdict(d), ":")
			got := implied[label]
			if got != want && (got != "" || want != result.GatePassed) {
				t.Errorf("--fail-on %s with results %b is %s, but the headline is %q", name, chosen, want, report.Verdict(d))
			}
		}
	}
}
