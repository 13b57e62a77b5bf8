package effect_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

func TestUnknownJoinsThePartsAndKeepsTheOrderOfFacts(t *testing.T) {
	problem := effect.Problem("port %d of %s changed", 80, effect.Wording("web.yaml:3"))
	explained := problem.Explain("Pod %s uses it.", "web")
	gap := effect.Unknown("code", result.Ref{}, explained.Next("Restore %s.", "http"))
	other := effect.Unknown("code", result.Ref{}, explained.Next("Remove %s.", "grpc"))

	if want := "port 80 of web.yaml:3 changed. Pod web uses it. Restore http."; gap.Text != want {
		t.Errorf("the text is %q, want %q", gap.Text, want)
	}
	if want := []string{"80", "web", "http"}; !slices.Equal(gap.Facts, want) {
		t.Errorf("the facts are %q, want %q", gap.Facts, want)
	}
	if want := []string{"80", "web", "grpc"}; !slices.Equal(other.Facts, want) {
		t.Errorf("the facts of the second message are %q, want %q", other.Facts, want)
	}
}

func TestMessageOfAStoredGapIsNotSplit(t *testing.T) {
	const text = "port 80 changed. Restore it."
	if got := effect.MessageOf(result.Gap{Text: text}).GapMessage; got != (result.GapMessage{Problem: text}) {
		t.Errorf("the parts are %+v", got)
	}
}
