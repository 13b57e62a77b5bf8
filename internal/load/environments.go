package load

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
)

const maxSuggestions = 5

// Versions is the error for an input with several environments, such as staging and production,
// that define the same resource differently.
type Versions struct {
	Dirs   []string   // the paths or destination clusters in conflict
	Object result.Ref // one of the resources; zero if Dirs have different cluster IDs instead
	// Choices each select one environment. They are suggested as arguments for Command.
	Choices []render.Choice
	Command string
	// InSettings reports that an environment of the settings file has the paths, so that no flag resolves the conflict for a job.
	InSettings bool

	installers []render.Installer
}

func (v *Versions) Error() string {
	var text strings.Builder
	conflict := fmt.Sprintf("define %s %s differently", v.Object.Kind, strings.TrimPrefix(v.Object.Namespace+"/"+v.Object.Name, "/"))
	if v.Object.IsZero() {
		conflict = "install Istio with different cluster IDs"
	}
	fmt.Fprintf(&text, "the input contains several environments: %s and %s %s.\n", v.Dirs[0], v.Dirs[1], conflict)
	for _, installer := range v.installers[:min(len(v.installers), maxSuggestions)] {
		fmt.Fprintf(&text, "note: %s\n", installer)
	}
	if v.InSettings {
		return strings.TrimSpace(text.String()) + ` In .mesh-audit.yaml, give each of them its own environment, or add one to "exclude"`
	}
	text.WriteString("Choose one:\n")
	command := cmp.Or(v.Command, "kubectl mesh-audit scope")
	for _, choice := range v.Choices[:min(len(v.Choices), maxSuggestions)] {
		fmt.Fprintf(&text, "  %s %s\n", command, shell.Join(choice.Arguments()...))
	}
	if more := len(v.Choices) - maxSuggestions; more > 0 {
		fmt.Fprintf(&text, "  (%d more not shown)\n", more)
	}
	if len(v.Choices) == 0 || v.Choices[0].Environment == "" {
		text.WriteString("To save the environments in .mesh-audit.yaml, so that commands need no paths, run: kubectl mesh-audit init")
	}
	return strings.TrimSpace(text.String())
}
