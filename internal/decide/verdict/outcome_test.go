package verdict

import (
	"os"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

func TestWorstEnvironmentLeads(t *testing.T) {
	reports := []*result.Diff{
		{Environment: "unchanged", Result: result.GatePassed, Unchanged: true}, {Environment: "changed", Result: result.GatePassed},
		{Environment: "unread", Result: result.GateIncomplete}, {Environment: "broken", Result: result.GateFailed},
	}
	for i, worst := range reports {
		if d := worstFirst(reports[:i+1]); d.Environment != worst.Environment || len(d.OtherEnvironments) != i {
			t.Errorf("%s leads %d others, want %s and %d", d.Environment, len(d.OtherEnvironments), worst.Environment, i)
		}
	}
}

func TestEveryPairOfStates(t *testing.T) {
	// Each letter is the outcome with the second environment in the state of that row:
	// Passed, Failed, iNcomplete, or an Error instead of a report.
	rows := []struct {
		state     state
		result    result.GateResult
		isOmitted bool
		outcomes  string
	}{
		{checked, result.GateFailed, false, "FFFFFFFFFFF"},
		{checked, result.GateIncomplete, false, "FNNNNNNNNNE"},
		{checked, result.GatePassed, false, "FNPPPPPPNNE"},
		{unchanged, result.GatePassed, false, "FNPPPPPPNNE"},
		{alreadyBroken, "", true, "FNPPEEEEENE"},
		{unselected, "", true, "FNPPEEEEENE"},
		{outsideMesh, "", true, "FNPPEEEEENE"},
		{withoutMesh, "", true, "FNPPEEEEENE"},
		{unread, "", false, "FNNNEEEEENE"},
		{dropped, result.GateIncomplete, false, "FNNNNNNNNNE"},
		{invalid, "", false, "FEEEEEEEEEE"},
	}
	newCheck := func(name string, row int) *Check {
		c := &Check{name: name, state: rows[row].state, err: os.ErrNotExist}
		if rows[row].result != "" {
			c.Report, c.err = &result.Diff{Environment: name, Result: rows[row].result}, nil
		} else {
			c.decide()
		}
		return c
	}
	results := map[rune]result.GateResult{'P': result.GatePassed, 'F': result.GateFailed, 'N': result.GateIncomplete}
	for i, first := range rows {
		for j, want := range first.outcomes {
			outcome, err := combine([]*Check{newCheck("first", i), newCheck("second", j)}, nil)
			if (err != nil) != (want == 'E') {
				t.Errorf("rows %d and %d: error %v, want %c", i, j, err, want)
			}
			if err != nil {
				continue
			}
			d := outcome.Report(func(d *result.Diff) *result.Diff { return d })
			omitsOne := first.isOmitted || rows[j].isOmitted
			if d.Result != results[want] || (len(d.NotChecked) == 1) != omitsOne || len(d.NotChecked)+len(d.OtherEnvironments) != 1 {
				t.Errorf("rows %d and %d: %s without %q, want %c", i, j, d.Result, d.NotChecked, want)
			}
		}
	}
}
