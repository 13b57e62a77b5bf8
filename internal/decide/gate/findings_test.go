package gate

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func TestAcceptedFailureCoversOnlyTheMistakesOfItsCauses(t *testing.T) {
	rule := result.Ref{Kind: "DestinationRule", Namespace: "shop", Name: "web"}
	gateway := result.Ref{Kind: snapshot.GatewayKind, Namespace: "shop", Name: "public"}
	for name, c := range map[string]struct {
		added     result.Ref
		cause     result.Cause
		isMistake bool
	}{
		"cause":                    {rule, result.Cause{Object: rule}, false},
		"rule for the old name":    {rule, result.Cause{Object: rule, Word: result.CauseStaleRoute}, true},
		"Gateway without the host": {gateway, result.Cause{Requires: gateway}, true},
	} {
		d := &result.Diff{
			Inputs: []result.Input{{ID: "added", Head: c.added}},
			Calls:  []result.CallChange{{Fate: result.CallFails, Accepted: &result.Acceptance{}, Why: []result.Cause{c.cause}}},
		}
		d.Findings.New = []result.Finding{{Severity: result.SeverityError, Object: c.added}}
		MarkMistakes(d, &snapshot.Snapshot{})
		if got := d.Findings.New[0].Mistake; got != c.isMistake {
			t.Errorf("%s: Mistake = %t, want %t", name, got, c.isMistake)
		}
	}
}
