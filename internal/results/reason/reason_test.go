package reason_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/results/reason"
)

func TestOfOmitsAcceptedAndRepeatedResults(t *testing.T) {
	accepted := &result.Acceptance{Reason: "Intended"}
	d := &result.Diff{
		Summary:     result.DiffSummary{Proxies: 1},
		Calls:       []result.CallChange{{Fate: result.CallFails, Accepted: accepted}},
		Diagnostics: []result.Diagnostic{{Kept: true}, {Accepted: accepted}},
		Gaps: []result.Gap{
			{Kind: result.Unmodelled}, {Kind: result.Unread, Accepted: accepted}, {Blocks: result.BlocksAll, Code: reason.UndecidedCode},
		},
	}
	if got := reason.Of(d); len(got) > 0 {
		t.Errorf("got %+v, want no reasons", got)
	}
}

func TestRecordedOrdersTheReasonsOfAnEarlierRelease(t *testing.T) {
	d := &result.Diff{
		Summary: result.DiffSummary{Proxies: 1},
		Calls:   []result.CallChange{{Fate: result.CallFails}},
		Gaps: []result.Gap{
			{Code: "requests", Blocks: result.BlocksRequests}, {Code: "all", Blocks: result.BlocksAll},
			effect.FailedDownload("chart", result.Source{}, effect.Message{}, true),
		},
	}
	for _, c := range []struct {
		outcome result.GateResult
		gates   []result.Gate
		want    []string // "!" marks a deciding reason
	}{
		{result.GateFailed, nil, []string{"!failure", "failed-download", "requests", "all", "!difference"}},
		{
			result.GateFailed, []result.Gate{{Condition: "lost", Result: result.GateFailed}},
			[]string{"!failure", "!condition", "failed-download", "requests", "all"},
		},
		{
			result.GateIncomplete, []result.Gate{{Condition: "bytes>1%", Result: result.GateIncomplete}},
			[]string{"failure", "!failed-download", "!all", "requests"},
		},
	} {
		d.Result = c.outcome
		d.Gates = c.gates
		reasons := reason.Recorded(d)
		var got []string
		for _, r := range reasons {
			name := string(r.Code)
			if name == "" {
				name = string(r.Kind)
			}
			if r.Decides {
				name = "!" + name
			}
			if r.Acceptable {
				t.Errorf("%v: %s is acceptable despite the failed download", c.gates, name)
			}
			got = append(got, name)
		}
		if !slices.Equal(got, c.want) || reasons.Result() != c.outcome {
			t.Errorf("%v: got %q (%s), want %q (%s)", c.gates, got, reasons.Result(), c.want, c.outcome)
		}
	}
}
