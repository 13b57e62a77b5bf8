package sizereport

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/suggest"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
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
		if err := SuggestText(textui.New(&out, 0, false), r, Commands{Scope: "scope"}, all, 0); err != nil {
			t.Fatal(err)
		}
		for text, count := range want {
			if strings.Count(out.String(), text) != count {
				t.Errorf("all=%t: want %q %d times:\n%s", all, text, count, &out)
			}
		}
	}
}
