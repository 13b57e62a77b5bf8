package plugin

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
)

// exitFor converts the outcome of a check to the command's exit code. The report has already given the reasons.
func exitFor(outcome result.GateResult) error {
	switch outcome {
	case result.GatePassed:
		return nil
	case result.GateFailed:
		return &exitError{status: ExitYes}
	default:
		return &exitError{status: ExitUnread}
	}
}

// noteGates repeats the conditions that did not pass on standard error, because the report is often redirected.
func (g *global) noteGates(prefix string, gates []result.Gate) {
	for _, outcome := range gates {
		if outcome.Result != result.GatePassed {
			g.notef("%s%s", prefix, gate.Describe(outcome))
		}
	}
}
