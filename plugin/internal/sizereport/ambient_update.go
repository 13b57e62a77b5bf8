package sizereport

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/advise/migration"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// AmbientUpdate writes what --update did with the next step, and what must be ready before the one after it.
// u is nil if the step has nothing to write.
func AmbientUpdate(p *textui.Printer, r *suggest.Report, u *delivery.Update) error {
	plan := r.Ambient
	next := plan.NextSteps()
	if len(next) == 0 {
		headline := ambientVerdict(r)
		p.Headline(headline.Style, headline.Label, headline.Text)
		printPlanCaveats(p, plan)
		return p.Err()
	}
	step := &next[len(next)-1]
	switch {
	case u == nil:
		p.Headline(textui.Warning, "MANUAL STEP:", step.Title+". No file was changed.")
	case len(u.Edits) == 0:
		p.Headline(textui.Success, "UNCHANGED:", "the files already have the next step, but the mesh does not. "+step.Title+".")
	default:
		p.Headline(textui.Success, "WRITTEN:", step.Title+".")
	}
	p.Paragraph(remainingSteps(len(plan.Steps) + plan.OmittedSteps - len(next)))
	printPlanCaveats(p, plan)
	var conditions []string
	for i := range next[:len(next)-1] {
		conditions = slices.Concat(conditions, []string{"Ambient mode is installed, which the input does not show. " +
			strings.Join(instructionsOf(&next[i]), " ")}, next[i].Ready)
	}
	conditions = append(conditions, step.Requires...)
	if u == nil {
		printItems(p, "Check first", conditions)
		printItems(p, "Complete the step", instructionsOf(step))
	} else {
		printItems(p, "Files", describeStepEdits(u.Edits))
		printItems(p, "Check before you deploy the commit", append(conditions, u.Notes...))
		if commands := step.RestartCommands(); len(commands) > 0 {
			p.Section("Restart these workloads after the commit is deployed, or reverted").Code(strings.Join(commands, "\n"))
		}
	}
	printItems(p, "Requests that change", step.Effects)
	printItems(p, "Wait for this before the next step", step.Waits())
	advice := "Commit and deploy the changes, and then run this command again. To undo the step, revert the commit."
	if u == nil || len(u.Edits) == 0 {
		advice = "Run this command again when its input shows the step."
	}
	section := p.Section(nextHeading)
	section.Paragraph(advice)
	if u != nil {
		printLeftovers(section, u)
	}
	return p.Err()
}

// printPlanCaveats writes why namespaces stay, and what the others lose.
func printPlanCaveats(p *textui.Printer, plan *migration.Plan) {
	staying := slices.DeleteFunc(slices.Clone(plan.Namespaces), func(ns migration.Namespace) bool { return ns.Planned })
	printReasons(p, &migration.Plan{Namespaces: staying}, 1)
	printItems(p, acceptedHeading, acceptedLosses(plan))
	printItems(p, ambientRisksHeading+" of the plan", plan.Risks)
}

func remainingSteps(count int) string {
	if count == 0 {
		return "This is the last step."
	}
	return textui.Count(count, "more step follows", "more steps follow") + "."
}

// instructionsOf returns the commands of a step, with its comments as plain sentences.
func instructionsOf(step *migration.Step) (lines []string) {
	for _, command := range step.Commands {
		lines = append(lines, strings.TrimLeft(command, "# "))
	}
	return lines
}

func describeStepEdits(edits []delivery.Edit) (lines []string) {
	for _, e := range edits {
		var parts []string
		if e.Objects > 0 {
			parts = append(parts, textui.Count(e.Objects, "change", "changes"))
		}
		if e.Listed > 0 || e.Objects == 0 {
			parts = append(parts, "the list of resources")
		}
		verb := "Edited "
		if e.Created {
			verb = "Created "
		} else if e.Deleted {
			verb = "Deleted "
		}
		lines = append(lines, verb+e.Name+" ("+strings.Join(parts, ", and ")+").")
	}
	return lines
}
