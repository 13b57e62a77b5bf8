package sizereport

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/suggest"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

func TestNotesAreShortenedBeforeResults(t *testing.T) {
	r := &suggest.Report{Traffic: &suggest.TrafficSummary{}}
	for i := range 9 {
		r.Proposals = append(r.Proposals, suggest.Proposal{Object: result.Ref{Namespace: fmt.Sprint("team", i), Name: "default"}})
		r.Gaps = append(r.Gaps, result.Gap{Kind: result.Assumed, Counted: true, Text: strings.Repeat("A pod is pending. ", 20)})
	}
	for range 6 {
		r.Notes = append(r.Notes, suggest.Note{Title: "Export less", Steps: []string{"Annotate a Service."}, Risk: "New clients fail."})
		r.Warnings = append(r.Warnings, "The data is short. "+strings.Repeat("Export more. ", 30))
	}
	var out strings.Builder
	if err := SuggestText(textui.New(&out, suggestColumns, false), r, Commands{}, false, 0); err != nil {
		t.Fatal(err)
	}
	text := out.String()
	if strings.Count(text, "/default") != 9 || strings.Count(text, "Annotate") != 6 || strings.Count(text, "\n") > suggestLines {
		t.Errorf("want every Sidecar and instruction on one screen:\n%s", text)
	}
	if strings.Count(text, "Export less") != 6 {
		t.Errorf("want a heading for each instruction:\n%s", text)
	}
	for _, command := range []string{"diff -f", "scope --since"} {
		if !strings.Contains(text, command) {
			t.Errorf("the next steps omit %s:\n%s", command, text)
		}
	}
}
