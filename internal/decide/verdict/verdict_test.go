package verdict_test

import (
	"os"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/verdict"
)

func TestWorstEnvironmentLeads(t *testing.T) {
	reports := []*result.Diff{
		{Environment: "unchanged", Result: result.GatePassed, Unchanged: true}, {Environment: "changed", Result: result.GatePassed},
		verdict.Unread("unread", os.ErrNotExist), {Environment: "broken", Result: result.GateFailed},
	}
	for i, worst := range reports {
		if d := verdict.Combine(reports[:i+1]); d.Environment != worst.Environment || len(d.OtherEnvironments) != i {
			t.Errorf("%s leads %d others, want %s and %d", d.Environment, len(d.OtherEnvironments), worst.Environment, i)
		}
	}
}
