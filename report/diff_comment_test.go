package report_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/report"
)

func TestCommentOmitsNoise(t *testing.T) {
	d := &result.Diff{Result: result.GateIncomplete, Summary: result.DiffSummary{Proxies: 1}}
	d.Head.Mesh.Assumed = 1
	d.Warnings = []result.Warning{{Text: "10.244.0.7 is not in 10.244.1.0/24"}, {Text: "10.97.0.4_80 and 241.1.2.3"}}
	d.Warnings = append(d.Warnings, result.Warning{Text: strings.Repeat("a", 300) + ". " + strings.Repeat("b", 300)})
	for i := range 3 {
		d.Findings.New = append(d.Findings.New, result.Finding{Message: "the label is missing"})
		d.Warnings = append(d.Warnings, result.Warning{Text: fmt.Sprint("Skipped ", i), Unchanged: true})
		d.Gaps = append(d.Gaps,
			effect.FailedDownload(fmt.Sprint("wiki", i), result.Source{File: "wiki.yaml"}, effect.Problem("404 Not Found"), false),
			result.Gap{Kind: result.Unmodelled, Side: "head", Object: result.Ref{Kind: "Release", Name: fmt.Sprint("web", i)}, Text: "bad chart"},
			effect.Problem("Chart %d is missing.", i).Next("Download it.").Describe(result.Gap{Kind: result.Unmodelled, Blocks: result.BlocksAll}),
			result.Gap{Kind: result.Unmodelled, Object: result.Ref{Kind: "Application", Name: fmt.Sprint("addon", i)}, Text: "not rendered"})
	}
	var out strings.Builder
	if err := report.DiffMarkdownAll(&out, d); err != nil {
		t.Fatal(err)
	}
	findings, _, _ := strings.Cut(out.String(), "<details>")
	for text, want := range map[string]int{
		"Chart 0 is missing": 1, "Chart 2 is missing": 1, "Download it": 1, "addon": 0, "unchanged": 0,
		"Skipped": 0, "the label is missing": 1, "10.97.0.4": 0, "241.1.2.3": 0, "…": 0, "10.244.0.7": 0, "10.244.1.0/24": 1,
		"404 Not Found": 1, "wiki0": 1, "wiki2": 1, "INCOMPLETE: Chart 0 is missing": 1,
	} {
		if got := strings.Count(findings, text); got != want {
			t.Errorf("%q appears %d times, want %d:\n%s", text, got, want, &out)
		}
	}
}
