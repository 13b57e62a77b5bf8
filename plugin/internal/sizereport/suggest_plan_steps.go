package sizereport

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// AddPlanCommands completes the Sidecar steps of a report, whose commands depend on the input.
func AddPlanCommands(r *suggest.Report, c Commands) {
	if r.Plan == nil {
		return
	}
	for i := range r.Plan.Steps {
		s := &r.Plan.Steps[i]
		if s.Sidecars() == nil {
			continue
		}
		for _, note := range c.forStep(r.Plan, i).writeAndDeploy(r, s.Sidecars()) {
			if note.Code == "" {
				s.Instructions = append(s.Instructions, note.Text)
			} else {
				s.Commands = append(s.Commands, strings.Split(note.Code, "\n")...)
			}
		}
	}
}

// forStep returns the commands for a Sidecar step, which run after those of the earlier steps.
func (c Commands) forStep(plan *suggest.SavingsPlan, i int) Commands {
	if plan.Steps[i].Kind == suggest.WorkloadSidecars {
		c.Suggest = c.Workloads
	}
	if i > 0 && plan.Steps[i-1].Sidecars() != nil {
		c.NewSnapshots = c.NewSnapshots[1:]
		c.FileExists = true
	}
	c.Stdin = c.Stdin && i == 0
	return c
}

// afterward returns a sentence to append to the heading of the next step, or "".
func (c Commands) afterward() string {
	switch {
	case c.Demo:
		return ""
	case c.Running && !c.Live:
		return " Afterward, run " + c.SaveAgain + ", and run suggest on that file."
	}
	return " Afterward, run suggest again."
}

func (c Commands) planSteps(r *suggest.Report, s *suggest.PlanStep) []textui.Note {
	steps := c.sidecarSteps(r, s.Sidecars())
	if len(s.SkippedNamespaces) > 0 {
		steps[0].Text = "--update will skip " + textui.Examples(s.SkippedNamespaces, fewNames) +
			", name the reason, and can then exit with code 3. " + steps[0].Text
	}
	isProposed := slices.ContainsFunc(r.Levels, func(l suggest.LevelSummary) bool {
		return l.Proposed && l.Level == suggest.PerWorkload && l.OnlyIn == ""
	})
	if s.Kind == suggest.WorkloadSidecars && !isProposed && !c.Demo {
		steps = slices.Insert(steps, 0, textui.Note{Text: "Wait until the daily check has passed for a week with the namespace Sidecars."})
	}
	return steps
}

// undoText has its command inside the sentence, so that it is not pasted with the others.
func (c Commands) undoText(sidecars *suggest.Report) string {
	const subject = "To undo the step, "
	isApplied := c.Directory == "" && c.rollout(c.Target(), managerOf(sidecars)).Code != ""
	switch {
	case !isApplied:
		return subject + "revert its commit. If nothing prunes, also delete the new Sidecars."
	case c.FileExists:
		return "Keep a copy of the file. " + subject + "apply that copy, and then delete the new Sidecars."
	}
	text := subject + "run " + c.Delete + " -f " + shell.Join(c.Target())
	if slices.ContainsFunc(sidecars.Proposals, func(p suggest.Proposal) bool { return p.Update }) {
		return text + ", and apply the earlier Sidecars in its #< comments."
	}
	return text + "."
}

// afterHiding returns how to check the edited manifests, and how to undo the step.
func (c Commands) afterHiding(n *suggest.Note) (notes []textui.Note) {
	checksRepository := c.Directory != "" && c.Diff != "" && !c.DiffIsOnSnapshot
	if len(n.StepsWithoutCommand()) > 0 && checksRepository {
		notes = append(notes, textui.Note{Text: "Check the edits, commit them, and deploy them:", Code: c.Diff + " --fail-on lost"})
	}
	subject := "a command"
	if len(n.RestoreCommands) > 0 {
		subject = "any other command"
	}
	if len(n.Commands) > len(n.RestoreCommands) {
		notes = append(notes, textui.Note{Text: "To undo " + subject + ", replace exportTo=. with exportTo-"})
	}
	return notes
}

func (c Commands) filterNotes(n *suggest.Note) []textui.Note {
	checked := *n
	if len(n.PreviewFlags) > 0 { // otherwise, diff exits with 1 for the intended change
		checked.PreviewFlags = slices.Concat(n.PreviewFlags, []string{"--fail-on", "lost"})
	}
	return append(noteFindings([]suggest.Note{checked}, c)[0].Notes, textui.Note{Label: "undo", Text: "Remove the variable from istiod."})
}
