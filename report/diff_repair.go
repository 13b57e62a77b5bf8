package report

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// withRepair replaces a step with the verified repair. Without one, it adds the reason, if there is any.
func (v *diffView) withRepair(step nextStep) nextStep {
	notes := strings.Join(v.RepairNotes, " ")
	if len(v.Repair) == 0 {
		if step.remedy == "" { // otherwise, the text ends with a colon
			step.text = joinSentences(step.text, notes)
		}
		return step
	}
	existing := slices.DeleteFunc(slices.Clone(v.Repair), func(fix result.Fix) bool { return fix.Field == "" })
	targets := listText(distinct(mapped(existing, func(fix result.Fix) string { return resourceName(fix.Object) })), namedClients)
	if len(existing) < len(v.Repair) {
		targets = ""
	} else {
		targets = " to " + targets
	}
	text := "To keep the change, make this edit" + targets + ". The check passes with it."
	if len(v.Repair) > 1 {
		text = "To keep the change, make these edits" + targets + ". The check passes with them."
	}
	return nextStep{text: joinSentences(text, notes), edits: repairEdits(v.Repair), accept: step.accept, command: step.command}
}

// repairEdits returns the instruction and the YAML of each fix.
func repairEdits(fixes []result.Fix) []textui.Note {
	return mapped(fixes, func(fix result.Fix) textui.Note {
		if file := fix.Object.Source.File; fix.Field == "" && file != "" {
			return textui.Note{Text: "Add this to the end of " + file + ":", Code: "---\n" + fix.YAML}
		}
		note := fixNote(&fix, result.Ref{})
		return textui.Note{Text: note.Text, Code: note.Code}
	})
}

// isRepaired reports whether the repair edits the resource of another fix, which the report then omits.
func (v *diffView) isRepaired(fix result.Fix) bool {
	return slices.ContainsFunc(v.Repair, func(own result.Fix) bool { return refName(own.Object) == refName(fix.Object) })
}

func (w *diffWriter) edits(edits []textui.Note) {
	for _, edit := range edits {
		w.Indent().Text(edit.Text)
		w.Indent().Indent().Code(edit.Code)
	}
}

// markdownEdits are never collapsed or indented, so that the YAML can be copied.
func markdownEdits(edits []textui.Note) string {
	var text strings.Builder
	for _, edit := range edits {
		fence := "```"
		for strings.Contains(edit.Code, fence) {
			fence += "`"
		}
		text.WriteString("\n" + plain(edit.Text) + "\n\n")
		textui.New(&text, 0, false).Code(fence + "yaml\n" + edit.Code + "\n" + fence)
	}
	return text.String()
}

const verifiedRepair result.ChangeKind = "repair"

// repair adds one annotation with all edits, at the first of them.
func (f *findings) repair() {
	if len(f.view.Repair) == 0 {
		return
	}
	next := f.view.withRepair(nextStep{})
	lines := []string{"Next: " + next.text}
	for _, edit := range next.edits {
		lines = slices.Concat(lines, []string{edit.Text}, strings.Split(edit.Code, "\n"))
	}
	source := f.places.of(f.view.Repair[0].Object.Source, false)
	f.list = append(f.list, diffFinding{kind: verifiedRepair, source: source, title: "mesh-audit: verified repair", lines: lines})
}
