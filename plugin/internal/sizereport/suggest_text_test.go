package sizereport

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

func TestDefaultReportOmitsOnlyDetails(t *testing.T) {
	r := &suggest.Report{Traffic: &suggest.TrafficSummary{}, Ranking: []suggest.Change{{Kind: suggest.Sidecars}}}
	for i := range 9 {
		r.Proposals = append(r.Proposals, suggest.Proposal{Object: result.Ref{Namespace: fmt.Sprint("team", i), Name: "default"}})
		r.Gaps = append(r.Gaps, result.Gap{Kind: result.Assumed, Counted: true, Text: "A pod is pending."})
	}
	for range 6 {
		r.Notes = append(r.Notes, suggest.Note{Title: "Export less", Steps: []string{"Annotate a Service."}, Risk: "New clients fail."})
		r.Warnings = append(r.Warnings, "The data is short.")
	}
	for all, want := range map[bool]map[string]int{
		false: {"/default": 0, "Annotate": 0, "pending": 0, "is short": 6, "9 Sidecars, 6 other changes, 9 limitations": 1, "--since": 1},
		true:  {"/default": 9, "Annotate": 6, "pending": 9, "is short": 6, "Export less": 6, "--since": 1},
	} {
		var out strings.Builder
		commands := Commands{Scope: "scope", NewSnapshots: []string{"before.snap"}}
		if err := SuggestText(textui.New(&out, 0, false), r, commands, all, 0); err != nil {
			t.Fatal(err)
		}
		for text, count := range want {
			if strings.Count(out.String(), text) != count {
				t.Errorf("all=%t: want %q %d times:\n%s", all, text, count, &out)
			}
		}
	}
}

func TestHeadlineHidesNoCostOrSaving(t *testing.T) {
	proposed := suggest.Total{Sidecars: 1, Saving: suggest.Saving{Bytes: 750_000}}
	tiny := suggest.Total{Sidecars: 1, Saving: suggest.Saving{Bytes: 9_000}}
	for want, r := range map[string]*suggest.Report{
		"and 65% (to 350.0 kB)":             {Selected: proposed, Available: proposed, SavingWithAccessLogs: &suggest.Saving{Bytes: 650_000}},
		"the configuration grows to 1.1 MB": {Selected: proposed, Available: proposed, SavingWithAccessLogs: &suggest.Saving{Bytes: -100_000}},
		"configuration by less than 1%":     {Selected: tiny, Available: tiny},
		"--per workload could cut proxy configuration by up to 570.0 kB (57%)": {Levels: []suggest.LevelSummary{
			{Level: suggest.PerNamespace, Proposed: true}, {Level: suggest.PerWorkload, SavedBytes: 570_000, SavesMuchMore: true},
		}},
	} {
		r.Bytes = 1_000_000
		if got := verdict(r).Text; !strings.Contains(got, want) {
			t.Errorf("want %q in %q", want, got)
		}
	}
}

func TestIstiodSavingIsRounded(t *testing.T) {
	for bytes, want := range map[int64]string{200 << 10: "<1 MiB", 2700 << 10: "~3 MiB", 233 << 20: "~230 MiB", 1270 << 20: "~1300 MiB"} {
		if got := memory(suggest.Saving{IstiodMemory: bytes}); got != want {
			t.Errorf("%d bytes: got %s, want %s", bytes, got, want)
		}
	}
}
