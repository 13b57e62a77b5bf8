package sizereport

import (
	"io"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/advise/migration"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// AmbientYAML writes the resources of the next step, with its other changes and the plan's losses as comments.
// Applying several steps together is not safe.
func AmbientYAML(w io.Writer, plan *migration.Plan) error {
	if len(plan.Steps) == 0 {
		return nil
	}
	var text strings.Builder
	remaining := textui.Count(len(plan.Steps)+plan.OmittedSteps, "step remains", "steps remain")
	text.WriteString(comment("Migration to ambient mode: " + remaining + ". After this file's changes, run the same command again. " +
		simulatedNote))
	if plan.Stopped != "" {
		text.WriteString("#\n" + comment("The migration has stopped. "+plan.Stopped))
	}
	text.WriteString(commentList("Accepted by --force:", acceptedLosses(plan)))
	text.WriteString(commentList(ambientRisksHeading+" of the plan:", plan.Risks))
	for i, step := range plan.NextSteps() {
		code, err := stepYAML(&step, "Step "+stepNumber(plan, i)+" ")
		if err != nil {
			return err
		}
		text.WriteString("#\n" + code)
	}
	_, err := io.WriteString(w, text.String())
	return err
}

const commentWidth = 100

func comment(text string) string {
	return strings.Join(textui.Wrap("# ", "# ", textui.Clean(text), commentWidth), "\n") + "\n"
}

func commentList(heading string, items []string) string {
	if len(items) == 0 {
		return ""
	}
	text := "#\n" + comment(heading)
	for _, item := range items {
		text += strings.Join(textui.Wrap("#   - ", "#     ", textui.Clean(item), commentWidth), "\n") + "\n"
	}
	return text
}

func commentCommands(heading string, commands []string) string {
	if len(commands) == 0 {
		return ""
	}
	text := "#\n" + comment(heading)
	for _, command := range commands {
		text += "#   " + textui.Clean(command) + "\n"
	}
	return text
}

func stepYAML(step *migration.Step, prefix string) (string, error) {
	var text strings.Builder
	text.WriteString(comment(prefix + step.Title + "."))
	text.WriteString(commentList("Check first:", step.Requires))
	text.WriteString(commentList("The update has these effects:", step.Effects))
	if step.Snapshot != "" {
		text.WriteString(commentCommands("Save the mesh first. To print this step and its undo again later, add -f "+step.Snapshot+
			" to the command that printed this file.", []string{"kubectl mesh-audit snapshot -o " + step.Snapshot}))
	}
	switch {
	case len(step.ManagedBy) > 0:
		text.WriteString(commentCommands("Make these changes in one commit:", step.Commands))
	case len(step.Apply) > 0 && len(step.Commands) == 0:
		text.WriteString("#\n" + comment("Apply the resources below."))
	case len(step.Apply) > 0:
		text.WriteString(commentCommands("Apply the resources below. Then complete the step with these commands:", step.Commands))
	default:
		text.WriteString(commentCommands("This step has no resources to apply. Complete it as follows:", step.Commands))
	}
	text.WriteString(commentList("Wait for this before the next step:", step.Ready))
	text.WriteString(commentCommands("To undo the step:", step.Undo))
	for _, resource := range step.Apply {
		manifest, err := yaml.Marshal(resource)
		if err != nil {
			return "", err
		}
		text.WriteString("---\n" + string(manifest))
	}
	return text.String(), nil
}

// AmbientNotes returns what a user who pipes AmbientYAML to kubectl would otherwise miss.
func AmbientNotes(r *suggest.Report) (notes []string) {
	plan := r.Ambient
	if len(plan.Steps) == 0 || incomplete(r) || plan.Stopped != "" {
		headline := ambientVerdict(r)
		notes = append(notes, headline.Label+" "+headline.Text)
	}
	for i := range plan.Namespaces {
		if ns := &plan.Namespaces[i]; !ns.Planned && len(ns.Reasons) > 0 && plan.Stopped == "" {
			notes = append(notes, "Namespace "+ns.Name+" does not move ("+chainText(ns)+"). "+reasonText(ns.Reasons[0]))
		}
	}
	if losses := len(acceptedLosses(plan)); losses > 0 {
		notes = append(notes, "warning: --force accepts "+textui.Count(losses, "loss", "losses")+", which the output lists.")
	}
	if len(plan.Steps) > 0 && len(plan.Risks) > 0 {
		notes = append(notes, "The output lists "+textui.Count(len(plan.Risks), "risk or side effect", "risks and side effects")+".")
	}
	for _, step := range plan.NextSteps() {
		if len(step.Commands) > 0 {
			notes = append(notes, "Next step: "+step.Title+". To complete it, follow the comments at the top of the output.")
		}
	}
	return notes
}
