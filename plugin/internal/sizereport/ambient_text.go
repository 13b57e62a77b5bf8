package sizereport

import (
	"cmp"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/advise/migration"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// AmbientText writes the state of each namespace, and the outline of the migration.
func AmbientText(p *textui.Printer, r *suggest.Report, command string, all bool) error {
	plan := r.Ambient
	rows := suggestRows
	reasons := 1 // for each namespace
	if all {
		rows = math.MaxInt
		reasons = math.MaxInt
	}
	headline := ambientVerdict(r)
	p.Headline(headline.Style, headline.Label, headline.Text)
	if saving := ambientSaving(r); saving != "" {
		p.Paragraph(saving)
	}
	table := [][]string{{"NAMESPACE", "STATE", "MEMORY", "SIDECARS SAVE", "AMBIENT SAVES", "AFTER"}}
	for i := range plan.Namespaces {
		ns := &plan.Namespaces[i]
		table = append(table, []string{
			ns.Name, stateText(ns), savedText(ns.SidecarMemory), savedText(ns.SavedBySidecars), savedText(ns.SavedByAmbient),
			cmp.Or(textui.Examples(ns.After, max(reasons, 2)), "-"),
		})
	}
	p.Blank()
	p.Table(table, "MEMORY")
	p.Paragraph(ambientMemoryNote(r))
	printReasons(p, plan, reasons)
	printItems(p, acceptedHeading, acceptedLosses(plan))
	if len(plan.Steps) > 0 {
		section := p.Section("Steps")
		for i := range plan.Steps {
			section.Item(textui.Plain, stepNumber(plan, i), stepText(&plan.Steps[i]))
			for _, effect := range plan.Steps[i].Effects {
				section.Indent().Item(textui.Plain, "-", effect)
			}
		}
		section.Paragraph(stepsNote(plan))
	}
	printItems(p, ambientRisksHeading, plan.Risks)
	if next := ambientNextSteps(plan, command); len(next) > 0 {
		section := p.Section(nextHeading)
		for _, note := range next {
			section.Text(note.Text)
			section.Indent().Code(note.Code)
		}
	}
	printLimitations(p, r.Diagnostics, r.Gaps, rows)
	return p.Err()
}

func printItems(p *textui.Printer, heading string, items []string) {
	if len(items) == 0 {
		return
	}
	section := p.Section(heading)
	for _, item := range items {
		section.Item(textui.Plain, "-", item)
	}
}

// printReasons prints the first reasons of each namespace. Namespaces with the same reasons share an entry.
func printReasons(p *textui.Printer, plan *migration.Plan, limit int) {
	type entry struct {
		names   []string
		state   string
		reasons []migration.Reason
	}
	var entries []entry
	omitted := 0
	for i := range plan.Namespaces {
		ns := &plan.Namespaces[i]
		if len(ns.Reasons) == 0 || isForced(ns) {
			continue
		}
		shown := ns.Reasons[:min(limit, len(ns.Reasons))]
		omitted += len(ns.Reasons) - len(shown)
		isSame := func(e entry) bool { return e.state == chainText(ns) && reflect.DeepEqual(e.reasons, shown) }
		if at := slices.IndexFunc(entries, isSame); at >= 0 {
			entries[at].names = append(entries[at].names, ns.Name)
		} else {
			entries = append(entries, entry{[]string{ns.Name}, chainText(ns), shown})
		}
	}
	if len(entries) == 0 {
		return
	}
	section := p.Section(reasonsHeading)
	for _, e := range entries {
		section.Text(strings.Join(e.names, ", ") + ": " + e.state)
		for _, reason := range e.reasons {
			section.Indent().Notes(textui.Note{Label: "cause", Text: reasonText(reason)}, textui.Note{Label: "fix", Text: reason.Remedy})
		}
	}
	printOmitted(section, omitted)
}
