package explain

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// startup returns the problem of the client or the server that decides the outcome.
func (t *traced) startup() *dataplane.StartupProblem {
	for _, step := range t.end.Path.Steps {
		if step.Startup != nil && step.Startup.Reason == t.end.Path.Outcome.Reason {
			return step.Startup
		}
	}
	return nil
}

func startupText(t *traced) string {
	if p := t.startup(); p != nil {
		return message(t) + " (" + nameOf(p.Pod.Proxy()) + ")"
	}
	return message(t)
}

func startupCauses(t *traced) []result.Cause {
	p := t.startup()
	if p == nil {
		return decidingObject(t)
	}
	return []result.Cause{{Object: p.Object, Field: p.Field, Text: p.Cause + ". " + p.Fix}}
}
