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
		"Skipped": 0, "the label is missing": 1, "…": 0,
		"404 Not Found": 1, "wiki0": 1, "wiki2": 1, "INCOMPLETE: Chart 0 is missing": 1,
	} {
		if got := strings.Count(findings, text); got != want {
			t.Errorf("%q appears %d times, want %d:\n%s", text, got, want, &out)
		}
	}
}

func TestCommentOmitsWholeItemsToStayShort(t *testing.T) {
	for _, words := range []int{100, 300, 1000} {
		d := &result.Diff{Result: result.GateIncomplete, Summary: result.DiffSummary{Proxies: 1}}
		for i := range 6 {
			text := fmt.Sprint("start", i, strings.Repeat(" word", words), " end")
			d.Warnings = append(d.Warnings, result.Warning{Text: text})
			d.Gaps = append(d.Gaps, effect.Problem("%s", text).Describe(result.Gap{Kind: result.Unmodelled, Blocks: result.BlocksAll}))
		}
		var out strings.Builder
		if err := report.DiffMarkdown(&out, d); err != nil {
			t.Fatal(err)
		}
		comment := out.String()
		isCut := strings.Count(comment, "start") != strings.Count(comment, " end")+strings.Count(comment, "has the rest")
		if length := len(strings.Fields(comment)); length > 600 || isCut || !strings.Contains(comment, "INCOMPLETE") {
			t.Errorf("with messages of %d words, the comment has %d:\n%s", words, length, comment)
		}
	}
}

func TestCountedNoteHasOneEntry(t *testing.T) {
	d := &result.Diff{Result: result.GatePassed, Summary: result.DiffSummary{Proxies: 1}}
	for i := range 6 {
		d.Warnings = append(d.Warnings, result.Warning{Text: fmt.Sprint("Warning ", i), Source: result.Source{File: "a.yaml"}})
	}
	for i := range 3 {
		d.Warnings = append(d.Warnings, result.Warning{Text: "The last warning", Source: result.Source{File: fmt.Sprint(i, ".yaml")}})
	}
	var out strings.Builder
	if err := report.DiffMarkdown(&out, d); err != nil {
		t.Fatal(err)
	}
	if want := "2 more, listed by --all: warnings (a.yaml, 0.yaml and 2 more)."; !strings.Contains(out.String(), want) {
		t.Errorf("want %q:\n%s", want, &out)
	}
}
