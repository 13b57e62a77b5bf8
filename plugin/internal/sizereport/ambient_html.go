package sizereport

import (
	"io"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/advise/migration"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

// AmbientHTML writes the state of each namespace with all its reasons, and every step with its resources and commands.
func AmbientHTML(w io.Writer, r *suggest.Report, command, inputText string) error {
	plan := r.Ambient
	page := &htmlreport.Page{Command: "suggest", Subject: "Migration to ambient mode", Input: inputText, Verdict: ambientVerdict(r)}
	if saving := ambientSaving(r); saving != "" {
		page.Alerts = []htmlreport.Message{{Text: saving}}
	}
	for _, state := range migration.States {
		page.Stats = append(page.Stats, htmlreport.Stat{Label: "Namespaces: " + stateTexts[state], Value: textui.Number(plan.Count(state))})
	}
	namespaces := htmlreport.NewTable("Namespaces", "Namespace", "State", "Memory", "Sidecars save", "Ambient mode saves", "After")
	reasons := htmlreport.NewTable(reasonsHeading, "Namespace", "State", "Cause", "Fix")
	size := func(n int64) htmlreport.Cell { return htmlreport.Number(n, savedText(n)) }
	for i := range plan.Namespaces {
		ns := &plan.Namespaces[i]
		name := htmlreport.Text(ns.Name)
		namespaces.Add(name, htmlreport.Text(stateText(ns)), size(ns.SidecarMemory), size(ns.SavedBySidecars), size(ns.SavedByAmbient),
			htmlreport.Text(strings.Join(ns.After, ", ")))
		if len(ns.HoldsBack) > 0 {
			name = htmlreport.Text(ns.Name + " (root cause for " + strings.Join(ns.HoldsBack, ", ") + ")")
		}
		for _, reason := range ns.Reasons {
			reasons.Add(name, htmlreport.Text(stateTexts[reason.State]), htmlreport.Text(reasonText(reason)), htmlreport.Text(reason.Remedy))
		}
	}
	steps := htmlreport.Section{Title: "Steps"}
	for i := range plan.Steps {
		code, err := stepYAML(&plan.Steps[i], "")
		if err != nil {
			return err
		}
		steps.Text = stepsNote(plan)
		steps.Listings = append(steps.Listings, htmlreport.Listing{Title: stepNumber(plan, i) + " " + stepText(&plan.Steps[i]), Code: code})
	}
	next := htmlreport.Section{Title: nextHeading}
	for _, note := range ambientNextSteps(plan, command) {
		next.Listings = append(next.Listings, htmlreport.Listing{Title: note.Text, Code: note.Code, Open: true})
	}
	blocking, limitations := htmlreport.Limitations(r.Diagnostics, r.Gaps)
	page.Add(blocking, namespaces.Section(ambientMemoryNote(r)), reasons.Section(""),
		listSection(acceptedHeading, "Loss", acceptedLosses(plan)), steps,
		listSection(ambientRisksHeading, "Risk", plan.Risks), next, limitations)
	return page.Write(w)
}

func listSection(title, column string, items []string) htmlreport.Section {
	table := htmlreport.NewTable(title, column)
	for _, item := range items {
		table.Add(htmlreport.Text(item))
	}
	return table.Section("")
}

// withAmbientRow completes the ranking of changes.
func withAmbientRow(ranking *htmlreport.Table, plan *migration.Plan) htmlreport.Section {
	if !hasAmbientRow(plan) {
		return ranking.Section(rankingNote)
	}
	cells, note := ambientRow(plan)
	ranking.Add(htmlreport.Text(cells[0]), memoryCell(0), memoryCell(plan.Memory.Saved), memoryCell(0), htmlreport.Text(cells[len(cells)-1]))
	return ranking.Section(rankingNote + " " + note)
}
