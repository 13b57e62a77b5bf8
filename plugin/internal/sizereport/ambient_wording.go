package sizereport

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/advise/migration"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

var stateTexts = map[migration.State]string{
	migration.Ready: "ready", migration.NeedsWaypoint: "needs a waypoint", migration.NeedsDecision: "needs a decision",
	migration.Blocked: "blocked",
}

const (
	reasonsHeading      = "Why"
	acceptedHeading     = "Losses accepted by --force"
	ambientRisksHeading = "Risks and side effects"
	simulatedNote       = "The state after each step was compared with today's mesh, as by diff --fail-on lost,admitted,rerouted. " +
		"The changes of a step can be applied in any order. These states are simulated from istiod's configuration."
)

func stateText(ns *migration.Namespace) string {
	switch {
	case ns.Migrated:
		return "in ambient mode"
	case isForced(ns):
		return stateTexts[ns.State] + " (forced)"
	}
	return stateTexts[ns.State]
}

// chainText is the state of a namespace with its place in a chain of refusals.
func chainText(ns *migration.Namespace) string {
	const shown = 5
	switch state := stateTexts[ns.State]; {
	case len(ns.HoldsBack) > 0:
		return state + "; root cause, which also holds back " + textui.Examples(ns.HoldsBack, shown)
	case ns.Waits():
		return state + "; only waits for " + textui.Examples(ns.WaitsFor(), shown)
	default:
		return state
	}
}

func isForced(ns *migration.Namespace) bool { return ns.Planned && ns.State == migration.NeedsDecision }

// ambientRow returns the cells for ambient mode in the ranking of changes, and the sentence that explains them.
func ambientRow(plan *migration.Plan) (cells []string, note string) {
	var counts []string
	for _, state := range migration.States {
		if n := plan.Count(state); n > 0 {
			counts = append(counts, textui.Count(n, stateTexts[state], strings.Replace(stateTexts[state], "needs", "need", 1)))
		}
	}
	note = "Namespaces (--ambient): " + strings.Join(counts, ", ") + "."
	if plan.Memory.Nodes == 0 && plan.Memory.PerNode > 0 {
		note += " ztunnel: +" + textui.Memory(plan.Memory.PerNode) + " per node."
	}
	return []string{"Ambient mode", "-", savedText(plan.Memory.Saved), "-", "not simulated"}, note
}

func savedText(size int64) string {
	switch {
	case size == 0:
		return "-"
	case size < 0:
		return "-" + textui.Memory(-size)
	}
	return textui.Memory(size)
}

func ambientVerdict(r *suggest.Report) htmlreport.Message {
	planned, remaining := 0, 0
	for i := range r.Ambient.Namespaces {
		if r.Ambient.Namespaces[i].Planned {
			planned++
		}
		if !r.Ambient.Namespaces[i].Migrated {
			remaining++
		}
	}
	steps := len(r.Ambient.Steps) + r.Ambient.OmittedSteps
	switch {
	case r.Ambient.Stopped != "":
		return htmlreport.Message{Style: textui.Warning, Label: "STOP:", Text: r.Ambient.Stopped}
	case incomplete(r):
		text := "part of the input could not be analyzed, so a migration could miss clients or policies."
		if steps == 0 && planned > 0 {
			text += " To get the steps, fix the input or specify --force."
		}
		return htmlreport.Message{Style: textui.Warning, Label: textui.Incomplete, Text: text}
	case remaining == 0 && steps == 0:
		return htmlreport.Message{Style: textui.Success, Label: "DONE:", Text: "the workloads are in ambient mode, and no step remains."}
	case remaining == 0:
		return htmlreport.Message{Style: textui.Success, Label: "PLAN:", Text: "the workloads are in ambient mode, and " +
			textui.Count(steps, "step remains", "steps remain") + "."}
	case planned == 0:
		return htmlreport.Message{Style: textui.Warning, Label: "NO PLAN:", Text: "no namespace with sidecars can move to ambient mode as it is."}
	}
	return htmlreport.Message{Style: textui.Success, Label: "PLAN:", Text: fmt.Sprintf(
		"%s of %s with sidecars can move to ambient mode, in %s.",
		textui.Number(planned), textui.Count(remaining, "namespace", "namespaces"), textui.Count(steps, "step", "steps"))}
}

// ambientSaving compares the planned migration with Sidecars for the same namespaces. It is empty if nothing moves.
func ambientSaving(r *suggest.Report) string {
	m := r.Ambient.Memory
	if m.Sidecars == 0 {
		return ""
	}
	text := fmt.Sprintf("Their sidecars use %s. Ambient mode saves %s", textui.Memory(m.Sidecars), textui.Memory(max(m.Saved, 0)))
	if m.Saved < 0 {
		text = fmt.Sprintf("Their sidecars use %s. Ambient mode needs %s more", textui.Memory(m.Sidecars), textui.Memory(-m.Saved))
	}
	switch {
	case m.Nodes > 0:
		text += ", including ztunnel on " + textui.Count(m.Nodes, "node", "nodes")
	case m.BreakEvenNodes == 1:
		text += ", but ztunnel needs " + textui.Memory(m.PerNode) + " per node, so there is no net saving"
	case m.BreakEvenNodes > 0:
		text += fmt.Sprintf(", less %s per node for ztunnel, so the saving ends at %s", textui.Memory(m.PerNode),
			textui.Count(int(m.BreakEvenNodes), "node", "nodes"))
	case m.PerNode > 0:
		text += ", and ztunnel adds " + textui.Memory(m.PerNode) + " per node"
	}
	var bySidecars int64
	for i := range r.Ambient.Namespaces {
		if ns := &r.Ambient.Namespaces[i]; ns.Planned {
			bySidecars += ns.SavedBySidecars
		}
	}
	if bySidecars <= 0 {
		return text + ". Sidecar resources would save nothing."
	}
	return text + ". Sidecar resources would save " + textui.Memory(bySidecars) + "."
}

func ambientMemoryNote(r *suggest.Report) string {
	text := "Memory is estimated for idle proxies, with one replica of each waypoint. The rows exclude ztunnel, " +
		"and waypoints in other namespaces."
	if r.Traffic == nil {
		text += " Without traffic data, the saving from Sidecars is an upper bound."
	}
	return text
}

func reasonText(r migration.Reason) string {
	if r.Object.IsZero() {
		return r.Text
	}
	kind, _, _ := strings.Cut(r.Object.Kind, ".")
	name := strings.TrimSpace(kind + " " + strings.TrimPrefix(r.Object.Namespace+"/"+r.Object.Name, "/"))
	if location := r.Object.Source.String(); location != "" {
		name += " (" + location + ")"
	}
	return name + ": " + r.Text
}

func acceptedLosses(plan *migration.Plan) (lines []string) {
	for i := range plan.Namespaces {
		ns := &plan.Namespaces[i]
		for _, reason := range ns.Reasons {
			if line := reasonText(reason); isForced(ns) && !slices.Contains(lines, line) {
				lines = append(lines, line)
			}
		}
	}
	return lines
}

// stepNumber counts from 0 if the plan starts with the installation.
func stepNumber(plan *migration.Plan, index int) string {
	if plan.Steps[0].Kind != migration.Install {
		index++
	}
	return strconv.Itoa(index) + "."
}

func stepText(step *migration.Step) string {
	var parts []string
	for i, n := range []int{len(step.Apply), len(step.Patch), len(step.Delete)} {
		if n > 0 {
			parts = append(parts, textui.Number(n)+" to "+[]string{"apply", "patch", "delete"}[i])
		}
	}
	if len(parts) == 0 {
		return step.Title + "."
	}
	return step.Title + " (" + strings.Join(parts, ", ") + ")."
}

func stepsNote(plan *migration.Plan) string {
	if plan.OmittedSteps == 0 {
		return simulatedNote
	}
	return "Because the mesh is large, only the next steps and the final state were verified. Later runs plan the other " +
		textui.Number(plan.OmittedSteps) + ". " + simulatedNote
}

func ambientNextSteps(plan *migration.Plan, command string) (notes []textui.Note) {
	if len(plan.Steps) > 0 {
		next := plan.NextSteps()
		byHand := "Save the next step, complete it, and repeat:"
		if dir := plan.Directory(); dir != "" {
			notes = append(notes, textui.Note{
				Text: "Write the next step, commit and deploy it, and repeat:", Code: command + " --update " + shell.Join(dir),
			})
			byHand = "Or save the next step, and complete it by hand:"
		}
		notes = append(notes, textui.Note{Text: byHand, Code: command + " -o yaml > ambient-" + next[len(next)-1].ID + ".yaml"})
	}
	if slices.ContainsFunc(plan.Namespaces, func(ns migration.Namespace) bool { return ns.State == migration.NeedsDecision && !ns.Planned }) {
		notes = append(notes, textui.Note{Text: "To plan the undecided namespaces too, and list all their losses:", Code: command + " --force"})
	}
	return notes
}
