package gate_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
)

const (
	passed     = result.GatePassed
	failed     = result.GateFailed
	incomplete = result.GateIncomplete
)

var (
	invalid   = []result.Diagnostic{{Text: "invalid"}}
	truncated = []result.Gap{{Kind: result.Unmodelled, Blocks: result.BlocksRequests, Text: "truncated"}}
)

func TestDiff(t *testing.T) {
	loss := []result.CallChange{{Fate: result.CallFails, Causes: []string{"i1"}}}
	removed := []result.Input{{ID: "i1", Change: "removed", Base: result.Ref{Kind: "Service"}}}
	unread := []result.Input{{ID: "i1", Change: result.InputUnread}}
	failedBuild := []result.Gap{{Kind: result.Unread, Side: "head", Object: result.Ref{Kind: "Kustomization"}}}
	for name, c := range map[string]struct {
		condition string
		diff      result.Diff
		want      result.GateResult
	}{
		"no change":                  {"lost", result.Diff{}, passed},
		"non-blocking gap":           {"lost", result.Diff{Gaps: []result.Gap{{Kind: result.Unmodelled}}}, passed},
		"blocking gap":               {"lost", result.Diff{Gaps: truncated}, incomplete},
		"gap of another subject":     {"bytes>1%", result.Diff{Gaps: truncated}, passed},
		"loss despite a gap":         {"lost", result.Diff{Gaps: truncated, Calls: loss}, failed},
		"invalid document":           {"bytes>1%", result.Diff{Diagnostics: invalid}, incomplete},
		"unrelated invalid document": {"lost", result.Diff{Diagnostics: []result.Diagnostic{{Unrelated: true}}}, passed},
		"loss despite unread input":  {"lost", result.Diff{Diagnostics: invalid, Inputs: removed, Calls: loss}, failed},
		"loss from unread input":     {"lost", result.Diff{Diagnostics: invalid, Inputs: unread, Calls: loss}, incomplete},
		"loss from a failed build":   {"lost", result.Diff{Gaps: failedBuild, Inputs: removed, Calls: loss}, incomplete},
		"unknown outcome":            {"admitted", result.Diff{Calls: []result.CallChange{{Fate: result.CallUnjudged}}}, incomplete},
		"lint did not run":           {"finding", result.Diff{Findings: result.FindingChanges{NotJudged: "saved report"}}, incomplete},
	} {
		condition, err := gate.Parse(c.condition)
		if err != nil {
			t.Fatal(err)
		}
		d := &c.diff
		d.Summary.Proxies = 1
		if got := gate.Diff(d, []gate.Condition{condition}); got != c.want || d.Gates[0].Result != c.want {
			t.Errorf("%s: got %s (%v), want %s", name, got, d.Gates, c.want)
		}
		if c.want == incomplete && len(gate.Blocking(d.Gaps)) == 0 && !result.LeftOut(d.Diagnostics) {
			t.Errorf("%s: the report has no reason to print", name)
		}
	}
}

func TestSingleMesh(t *testing.T) {
	warning := []result.Finding{{Severity: result.SeverityWarning}}
	for name, c := range map[string]struct{ got, want result.GateResult }{
		"below the threshold":       {gate.Lint(&result.Lint{Findings: warning}, result.SeverityError), passed},
		"at the threshold":          {gate.Lint(&result.Lint{Findings: warning}, result.SeverityWarning), failed},
		"never":                     {gate.Lint(&result.Lint{Findings: warning}, "never"), passed},
		"finding with unread input": {gate.Lint(&result.Lint{Findings: warning, Diagnostics: invalid}, result.SeverityInfo), incomplete},
		"failed and unknown tests":  {gate.Test(&result.TestReport{Failed: 1, NotJudged: 1}), failed},
		"tests with a gap":          {gate.Test(&result.TestReport{Gaps: truncated}), incomplete},
	} {
		if c.got != c.want {
			t.Errorf("%s: got %s, want %s", name, c.got, c.want)
		}
	}
}

// FuzzParse checks that no accepted condition matches an unchanged mesh.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{"any", "bytes>10%", "istiod>0.5MiB", "istiod>-1", "size>1B", "bytes>NaN"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		unchanged := &result.Diff{Summary: result.DiffSummary{Proxies: 1, Istiod: result.Growth{Base: 9, Head: 9}}}
		if c, err := gate.Parse(text); err == nil && gate.Diff(unchanged, []gate.Condition{c}) != passed {
			t.Errorf("%q matches an unchanged mesh", text)
		}
	})
}
