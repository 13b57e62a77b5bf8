package verdict

import (
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/lint"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

func TestLintRules(t *testing.T) {
	o, err := LintRules{Rules: []string{"ma100"}, Skip: []string{"MA1002"}, Severities: []string{"MA1003=info"}, Budget: "2KiB"}.Options()
	if err != nil || o.Budget != 2048 || o.Severities["MA1003"] != "info" {
		t.Fatalf("got %+v, %v", o, err)
	}
	for id, want := range map[string]bool{"MA1001": true, "MA1002": false, "MA1003": true, "MA1010": false} {
		if slices.Contains(o.Rules, lint.Find(id)) != want {
			t.Errorf("%s: want selected = %t", id, want)
		}
	}
	for want, rules := range map[string]LintRules{
		`--rule: there is no rule "MA9"`:                  {Rules: []string{"MA9"}},
		"--lint-skip: MA5001 is reported by the capacity": {Prefix: "lint-", Skip: []string{"MA5001"}},
		"--rule: MA5xxx":            {Rules: []string{"MA5"}},
		`--severity "MA1003=fatal"`: {Severities: []string{"MA1003=fatal"}},
		`--budget "large"`:          {Budget: "large"},
	} {
		if _, err := rules.Options(); !settings.IsInvalid(err) || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestUnaccepted(t *testing.T) {
	failed, incomplete := &result.Diff{Result: result.GateFailed, Gates: []result.Gate{{}}}, &result.Diff{Result: result.GateIncomplete}
	withoutConditions := &result.Diff{Result: result.GateFailed}
	for want, reports := range map[result.GateResult][2]*result.Diff{
		result.GatePassed:     {withoutConditions, {Result: result.GatePassed}},
		result.GateIncomplete: {incomplete, withoutConditions},
		result.GateFailed:     {failed, incomplete},
	} {
		outcome := Outcome{Checks: []*Check{{Report: reports[0]}, {Report: reports[1]}}}
		if got, err := outcome.Unaccepted(); got != want || err != nil {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
	}
}

func TestTrialGaps(t *testing.T) {
	for assumption, want := range map[render.Assumption]struct{ file, subject string }{
		render.WithValues:      {"b.yaml", "a.yaml and b.yaml"}, // the last values file takes precedence
		render.WithoutOverlays: {"a.yaml", "a.yaml or b.yaml"},
	} {
		gap := Options{}.gapFor(render.Trial{Assumes: assumption, Files: []string{"a.yaml", "b.yaml"}}, "a request fails")
		if !gap.Blocking() || gap.Object.Name != want.file || !strings.Contains(gap.Text, want.subject) {
			t.Errorf("got %+v, want a blocking gap with %+v", gap, want)
		}
	}
}
