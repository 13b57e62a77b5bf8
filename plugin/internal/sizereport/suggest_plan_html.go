package sizereport

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

func planStats(plan *suggest.SavingsPlan) []htmlreport.Stat {
	if len(plan.Steps) == 0 {
		return nil
	}
	now, left := plan.Now, plan.Left()
	return []htmlreport.Stat{
		{Label: "Proxy memory saved", Value: textui.Memory(now.ProxyMemory - left.ProxyMemory)},
		{Label: "Configuration saved", Value: textui.Bytes(now.Bytes - left.Bytes)},
		{Label: "Proxy memory left", Value: textui.Memory(left.ProxyMemory)},
		{Label: "Configuration left", Value: textui.Bytes(left.Bytes)},
	}
}

// planSections chart what is left after each step, and describe every step in full.
func planSections(r *suggest.Report, c Commands) []htmlreport.Section {
	plan := r.Plan
	if len(plan.Steps) == 0 {
		return nil
	}
	table := htmlreport.NewTable("Plan", "Step", "Edits", "Configuration left", "Proxy memory left", "A call that is not in the data")
	bars := []htmlreport.Bar{{Label: "Now", Bytes: plan.Now.Bytes}}
	details := htmlreport.Section{Title: nextHeading, Text: "Deploy one step at a time." + c.afterward()}
	for i := range plan.Steps {
		s := &plan.Steps[i]
		bars = append(bars, htmlreport.Bar{Label: stepName(i, s), Bytes: s.Left.Bytes})
		table.Add(htmlreport.Text(stepName(i, s)), htmlreport.Abbreviated(editsText(s), s.Namespaces), htmlreport.Bytes(s.Left.Bytes),
			memoryCell(s.Left.ProxyMemory), htmlreport.Text(missedCallText(r, s)))
		details.Findings = append(details.Findings, textui.Finding{Label: fmt.Sprint("Step ", i+1), Headline: s.Title, Notes: stepNotes(r, c, i)})
	}
	overview := table.Section("Each step is predicted on the mesh that the earlier ones leave. Later sections measure each change on its own.")
	finding := fmt.Sprintf("After the last step, %s of %s is left.", textui.Bytes(plan.Left().Bytes), textui.Bytes(plan.Now.Bytes))
	overview.Charts = []htmlreport.Chart{{Finding: finding, Bars: bars}}
	return []htmlreport.Section{overview, details}
}

func stepNotes(r *suggest.Report, c Commands, i int) (notes []textui.Note) {
	s := &r.Plan.Steps[i]
	switch s.Kind {
	case suggest.HideServices:
		return slices.Concat(hidingNotes(s.Note()), c.afterHiding(s.Note()))
	case suggest.FilterGateways:
		return c.filterNotes(s.Note())
	case suggest.NamespaceSidecars, suggest.WorkloadSidecars:
	}
	for _, text := range stepRisks(r, s) {
		notes = append(notes, textui.Note{Label: "risk", Text: text})
	}
	c = c.forStep(r.Plan, i)
	notes = append(notes, numbered(c.planSteps(r, s))...)
	if c.Demo {
		return notes
	}
	return append(notes, textui.Note{Label: "undo", Text: c.undoText(s.Sidecars())})
}

func overheadSection(r *suggest.Report) htmlreport.Section {
	section := htmlreport.Section{Title: "Other large causes"}
	for _, text := range overheadLines(r) {
		section.Findings = append(section.Findings, textui.Finding{Headline: text})
	}
	return section
}
