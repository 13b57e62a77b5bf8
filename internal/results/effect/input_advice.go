package effect

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// ToInput completes advice to add manifests, as in "Add that Service " + ToInput. Such advice must not name -f itself:
// that flag replaces the paths of an environment, so the next check would not read the change.
const ToInput = "to the input"

// WithInputAdvice replaces ToInput with a way to add manifests that keeps the current input.
func WithInputAdvice(step string, selection result.InputSelection) string {
	parts := strings.Split(step, ToInput)
	how := ToInput
	switch {
	case len(parts) == 1:
		return step
	case selection.ByFlags:
		how = "with -f"
	case selection.SettingsFile != "":
		how = "to the environment in " + selection.SettingsFile
	}
	step = strings.Join(parts, how)
	if selection.NeedsOverlay {
		step += " For another repository, use --on PATH."
	}
	return step
}
