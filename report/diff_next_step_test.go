package report_test

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/report"
)

// labeledLines returns the text after a label in the terminal report, and in the comment.
func labeledLines(t *testing.T, gap result.Gap, label string) []string {
	t.Helper()
	d := diffWith([]fact{{add: withGap(gap)}})
	gate.Diff(d, nil)
	var text, comment strings.Builder
	if err := report.Diff(&text, d, report.DiffOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := report.DiffMarkdown(&comment, d); err != nil {
		t.Fatal(err)
	}
	pattern := regexp.MustCompile(`(?m)^\**` + label + `:\** (.*(\n +\S.*)*)`)
	lines := make([]string, 2)
	for i, output := range []string{text.String(), comment.String()} {
		if match := pattern.FindStringSubmatch(output); match != nil {
			lines[i] = strings.Join(strings.Fields(match[1]), " ")
		}
	}
	return lines
}

func TestNextLineIsTheNextStepOfTheGap(t *testing.T) {
	// The periods and first words would mislead a report that parsed the text.
	problems := []string{"the port changed", "file a. b has an error. Line 3 is invalid"}
	explanations := []string{"", "Clients might fail.", "Even so, it works. Restarted pods do not."}
	const step = "The port must be restored. If it is unused, remove it."
	kinds := []result.Gap{
		{Kind: result.Unread},
		{Kind: result.Unread, Side: "base"},
		{Kind: result.Unmodelled, Blocks: result.BlocksAll},
		{Kind: result.Unmodelled, Blocks: result.BlocksRequests, Object: editedWorkload},
	}
	for _, kind := range kinds {
		for _, problem := range problems {
			for _, explanation := range explanations {
				gap := effect.Problem("%s", problem).Explain("%s", explanation).Next(step).Describe(kind)
				for label, want := range map[string]string{"Why": explanation, "Next": step} {
					for _, got := range labeledLines(t, gap, label) {
						if got != want {
							t.Errorf("%s is %q, want %q, for %+v", label, got, want, gap)
						}
					}
				}
			}
		}
	}
}

func TestStoredGapGetsTheDefaultStepOfItsKind(t *testing.T) {
	for kind, want := range map[result.GapKind]string{
		result.Unread:     "Correct this error, and run the check again.",
		result.Unmodelled: "Test the change in a cluster, because mesh-audit cannot predict the effect.",
	} {
		gap := effect.Problem("the port changed").Next("Restore it.").Describe(result.Gap{Kind: kind, Blocks: result.BlocksAll})
		data, err := json.Marshal(gap)
		if err != nil {
			t.Fatal(err)
		}
		var stored result.Gap
		if err := json.Unmarshal(data, &stored); err != nil {
			t.Fatal(err)
		}
		if stored.Text != "the port changed. Restore it." {
			t.Errorf("the stored text is %q", stored.Text)
		}
		for _, got := range labeledLines(t, stored, "Next") {
			if got != want {
				t.Errorf("the step for %s is %q, want %q", kind, got, want)
			}
		}
	}
}

func TestNextNamesNoPartOfManyPossibleCauses(t *testing.T) {
	for unconfirmed, want := range map[bool]string{true: "the change.", false: "the change to Deployment"} {
		call := result.CallChange{Fate: result.CallFails, Host: "a", Call: result.Call{Host: "a"}, Seen: true, Unconfirmed: unconfirmed}
		d := diffWith(nil)
		for _, name := range []string{"a", "b", "c", "d"} {
			ref := result.Ref{Kind: "Deployment", Namespace: "shop", Name: name}
			d.Inputs = append(d.Inputs, result.Input{ID: name, Kind: result.InputObject, Change: "changed", Base: ref, Head: ref})
			call.Causes = append(call.Causes, name)
		}
		d.Calls = append(d.Calls, call)
		gate.Diff(d, nil)
		var text strings.Builder
		if err := report.Diff(&text, d, report.DiffOptions{}); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(text.String(), "Next: Correct or revert "+want) {
			t.Errorf("want %q in:\n%s", want, &text)
		}
	}
}
