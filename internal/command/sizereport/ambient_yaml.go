package sizereport

import (
	"io"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/analyze/migration"
	"github.com/mesh-audit/mesh-audit/internal/analyze/suggest"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

// AmbientYAML writes the resources of the next step, with its commands as comments. Applying several steps together is not safe.
func AmbientYAML(w io.Writer, plan *migration.Plan) error {
	if len(plan.Steps) == 0 {
		return nil
	}
	text, err := stepYAML(&plan.Steps[0])
	if err != nil {
		return err
	}
	remaining := textui.Count(len(plan.Steps)+plan.OmittedSteps, "step remains", "steps remain")
	header := comment("Migration to ambient mode: " + remaining + ". After this one, run the same command again. " + simulatedNote)
	for _, loss := range acceptedLosses(plan) {
		header += comment("Accepted by --force: " + loss)
	}
	_, err = io.WriteString(w, header+"#\n"+text)
	return err
}

func comment(text string) string {
	const width = 100
	return strings.Join(textui.Wrap("# ", "# ", textui.Clean(text), width), "\n") + "\n"
}

func stepYAML(step *migration.Step) (string, error) {
	var text strings.Builder
	commands := func(heading string, lines []string) {
		if len(lines) > 0 {
			text.WriteString("#\n" + comment(heading))
		}
		for _, line := range lines {
			text.WriteString("#   " + textui.Clean(line) + "\n")
		}
	}
	text.WriteString(comment(step.Title + "."))
	if len(step.Apply) > 0 {
		commands("Apply the resources below. Then complete the step with these commands, in this order:", step.Commands)
	} else {
		commands("This step has no resources to apply. Complete it with these commands, in this order:", step.Commands)
	}
	commands("To undo the step:", step.Undo)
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
	if len(plan.Steps) == 0 || incomplete(r) {
		headline := ambientVerdict(r)
		notes = append(notes, headline.Label+" "+headline.Text)
	}
	for i := range plan.Namespaces {
		if ns := &plan.Namespaces[i]; !ns.Planned && len(ns.Reasons) > 0 {
			notes = append(notes, "Namespace "+ns.Name+" does not move ("+stateTexts[ns.State]+"). "+reasonText(ns.Reasons[0]))
		}
	}
	if losses := len(acceptedLosses(plan)); losses > 0 {
		notes = append(notes, "warning: --force accepts "+textui.Count(losses, "loss", "losses")+", which the output lists.")
	}
	if len(plan.Steps) > 0 && len(plan.Steps[0].Commands) > 0 {
		notes = append(notes, "Next step: "+plan.Steps[0].Title+". To complete it, run the commands in the comments at the top of the output.")
	}
	return notes
}
