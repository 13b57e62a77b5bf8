package sizereport

import (
	"math"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/migration"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/report"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

const (
	suggestRows = 10 // the most entries in a list
	fewNames    = 3  // in a sentence
)

// The default report limits its tables, so that it fits on one screen.
const (
	changeRows = 4
	keptRows   = 6
)

// SuggestText writes the saving, the risk and the next steps. With all, it also writes the details of each change.
// It lists the Sidecars if top limits them.
func SuggestText(p *textui.Printer, r *suggest.Report, command Commands, all bool, top int) error {
	page := suggestPage{Report: r, command: command, all: all, rows: fewNames}
	if all {
		page.rows = math.MaxInt
	}
	printMessages(p, leadingVerdict(r))
	printMessages(p, alerts(r, !all)...)
	p.Blank()
	if LeadsWithPlan(r) {
		page.printPlan(p)
		return p.Err()
	}
	printSome(p, missingFindings(r), page.rows, p.Finding)
	page.printRanking(p)
	page.printUnsafeFilter(p)
	page.printCauses(p)
	page.printDetails(p, top)
	if steps := nextSteps(r, command); len(steps) > 0 {
		printSteps(p.Section(nextHeading), steps, command)
	} else {
		p.Blank()
	}
	page.printRest(p)
	return p.Err()
}

func printMessages(p *textui.Printer, messages ...htmlreport.Message) {
	for _, m := range messages {
		p.Headline(m.Style, m.Label, m.Text)
	}
}

// printCauses explains what is left.
func (r *suggestPage) printCauses(p *textui.Printer) {
	r.printKeptImports(p)
	for _, text := range overheadLines(r.Report) {
		p.Text(text)
	}
	p.Blank()
	printMessages(p, r.otherWarnings()...)
}

func (r *suggestPage) printDetails(p *textui.Printer, top int) {
	r.printRisk(p)
	if r.all || top > 0 {
		r.printProposals(p)
	}
	r.printHiding(p)
	r.printChanges(p)
	r.printRemarks(p)
}

func printSteps(p *textui.Printer, steps []textui.Note, c Commands) {
	if c.Stdin {
		p.Text(SaveInput)
	}
	for _, step := range steps {
		printNumberedStep(p, step)
	}
}

// printNumberedStep puts a short command on the line of its text.
func printNumberedStep(p *textui.Printer, step textui.Note) {
	const shortLine = 72
	line := step.Label + " " + step.Text + " " + step.Code
	if step.Code != "" && textui.Width(line) <= shortLine && !strings.Contains(step.Code, "\n") {
		p.Code(line)
		return
	}
	p.Item(textui.Plain, step.Label, step.Text)
	p.Indent().Code(step.Code)
}

// suggestPage is a text report with a limit on the length of its lists.
type suggestPage struct {
	*suggest.Report
	command Commands
	all     bool
	rows    int
}

// otherWarnings put no host at risk. The default report omits those that a count or the table of kept imports replaces.
func (r *suggestPage) otherWarnings() []htmlreport.Message {
	switch {
	case r.all:
		return warningMessages(r.Report, suggest.KeepsImports, suggest.Detail, suggest.Remark)
	case len(r.listedKeptImports()) == 0:
		return warningMessages(r.Report, suggest.KeepsImports, suggest.Remark)
	}
	return warningMessages(r.Report, suggest.Remark)
}

func (r *suggestPage) printRisk(p *textui.Printer) {
	if r.all {
		printLevels(p, r.Report, r.rows)
		risks := riskLines(r.Report)
		printLines(p, riskHeading, risks, len(risks))
		return
	}
	if len(r.Proposals) > 0 {
		risks := slices.Concat(outcomeLines(r.Report), silenceLines(r.Report, 1), backtestLines(r.Report))
		printLines(p, riskHeading, risks, len(risks))
	}
}

// shownNotes counts the changes other than Sidecars that get their steps. By default, only those that save more than Sidecars do.
func (r *suggestPage) shownNotes() int {
	shown := len(r.Notes)
	sidecars := slices.IndexFunc(r.Ranking, func(c suggest.Change) bool { return c.Kind == suggest.Sidecars })
	if sidecars >= 0 && !r.all && !r.IsForGateways() {
		shown = sidecars
	}
	return min(shown, r.rows)
}

// printHiding prints the change that hides unused Services, whatever its rank, because it needs no file and no daily check.
func (r *suggestPage) printHiding(p *textui.Printer) {
	if note := r.HidingNote(); note != nil && !isPlanned(r.Report, suggest.HideServices) {
		r.printHidingNote(p.Section(hidingHeading(note)), note)
	}
}

func (r *suggestPage) printHidingNote(section *textui.Printer, note *suggest.Note) {
	section.Code(strings.Join(note.Commands, "\n"))
	printSome(section, note.StepsWithoutCommand(), r.rows, section.Text)
	section.Text(note.Risk)
	if len(note.RestoreCommands) > 0 {
		section.Text("To restore the overwritten values, keep these commands:")
		section.Code(strings.Join(note.RestoreCommands, "\n"))
	}
}

func (r *suggestPage) printChanges(p *textui.Printer) {
	findings := noteFindings(unplanned(r.Report, r.Notes[:r.shownNotes()]), r.command)
	if len(findings) == 0 {
		return
	}
	heading := notesHeading
	if r.HasOnlyGateways() {
		heading = "How to make the change"
	}
	section := p.Section(heading)
	for _, f := range findings {
		section.Text(f.Headline)
		section.Indent().Notes(f.Notes...)
	}
}

func (r *suggestPage) listsRemarks() bool {
	return r.all || len(r.Proposals) == 0 && !r.HasOnlyGateways()
}

// printRemarks lists the unused hosts and the skipped proposals. The default report needs them only to explain a lack of proposals.
func (r *suggestPage) printRemarks(p *textui.Printer) {
	if !r.listsRemarks() {
		return
	}
	var unused, skipped []string
	for _, u := range r.Unused {
		unused = append(unused, unusedText(u)+": "+textui.Examples(u.Hosts, r.rows))
	}
	for _, s := range skippedChanges(r.Report) {
		skipped = append(skipped, s.Subject+": "+s.Reason)
	}
	printLines(p, unusedHeading, unused, r.rows)
	printLines(p, skippedHeading, skipped, r.rows)
}

// printRest prints the limitations that can change the result, and names what the default report omits.
func (r *suggestPage) printRest(p *textui.Printer) {
	if r.all {
		printLimitations(p, r.Diagnostics, r.Gaps, r.rows)
		return
	}
	blocking := slices.DeleteFunc(slices.Clone(r.Gaps), func(g result.Gap) bool { return !g.Blocking() })
	printLimitations(p, r.Diagnostics, blocking, r.rows)
	var omitted []string
	add := func(n int, one, many string) {
		if n > 0 {
			omitted = append(omitted, textui.Count(n, one, many))
		}
	}
	add(len(r.Proposals), "Sidecar", "Sidecars")
	if !r.HasOnlyGateways() {
		add(len(noteFindings(r.Notes, r.command)), "other change", "other changes")
		add(len(r.Unused), "Sidecar with unused hosts", "Sidecars with unused hosts")
		add(len(r.Skipped), "skipped proposal", "skipped proposals")
	}
	add(len(r.Warnings)-len(r.WarningsOf(suggest.MightOmitHost))-len(r.otherWarnings()), "warning", "warnings")
	add(len(r.Gaps)-len(blocking), "limitation", "limitations")
	if len(omitted) > 0 {
		p.Text("Use --all to list " + strings.Join(omitted, ", ") + ".")
	}
}

func printSome[T any](p *textui.Printer, list []T, n int, printOne func(T)) {
	for _, item := range list[:min(n, len(list))] {
		printOne(item)
	}
	printOmitted(p, len(list)-n)
}

func printOmitted(p *textui.Printer, n int) {
	if n > 0 {
		p.Text("... " + textui.Number(n) + " not shown (use --all or -o html to list)")
	}
}

func printLines(p *textui.Printer, heading string, lines []string, n int) {
	if len(lines) > 0 {
		section := p.Section(heading)
		printSome(section, lines, n, section.Text)
	}
}

// hasAmbientRow is false if the row would have no figure.
func hasAmbientRow(plan *migration.Plan) bool { return plan != nil && plan.Memory.Saved != 0 }

func (r *suggestPage) printRanking(p *textui.Printer) {
	if len(r.Ranking) == 0 && !hasAmbientRow(r.Ambient) && (r.Ambient == nil || !r.all) {
		return
	}
	rows := [][]string{{"CHANGE", "CONFIG SAVED", "PROXY MEMORY SAVED", "ISTIOD SAVED", "EVIDENCE"}}
	for _, c := range r.Ranking[:min(max(r.rows, changeRows), len(r.Ranking))] {
		rows = append(rows, []string{
			c.Name, textui.Bytes(c.Saving.Bytes), textui.Memory(c.Saving.ProxyMemory), memory(c.Saving), evidenceTexts[c.Evidence],
		})
	}
	notes := r.gatewayFilterRisk(r.Ranking[:len(rows)-1])
	if len(r.Ranking) > 1 && r.all {
		notes = append(notes, rankingNote)
	}
	if hasAmbientRow(r.Ambient) || r.Ambient != nil && r.all {
		cells, note := ambientRow(r.Ambient)
		rows = append(rows, cells)
		notes = append(notes, note)
	}
	p.Blank()
	p.Table(textui.WithoutEmptyColumns(withPushColumn(rows, r.Report)), "ISTIOD SAVED", "PROXY MEMORY SAVED")
	for _, note := range notes {
		p.Text(note)
	}
}

const filterRisk = "With the gateway cluster filter, requests can briefly get 503 if routes change."

// gatewayFilterRisk returns a note if the report ranks the filter without its details. Unlike other changes, it can fail verified traffic.
func (r *suggestPage) gatewayFilterRisk(ranked []suggest.Change) []string {
	i := slices.IndexFunc(r.Notes, func(n suggest.Note) bool { return n.Kind == suggest.GatewayClusterFilter })
	isRanked := slices.ContainsFunc(ranked, func(c suggest.Change) bool { return c.Kind == suggest.GatewayClusterFilter })
	if !isRanked || i < r.shownNotes() {
		return nil
	}
	return []string{filterRisk}
}

func (r *suggestPage) printProposals(p *textui.Printer) {
	if len(r.Proposals) == 0 {
		return
	}
	rows := [][]string{{"SIDECAR", "ACTION", "CONFIG SAVED", "MEMORY SAVED", "PROXIES", "PER PROXY", "HOSTS"}}
	for i := range r.Proposals {
		s := &r.Proposals[i]
		rows = append(rows, []string{
			proposalName(s), action(s), textui.Bytes(s.Saving.Bytes), textui.Memory(s.Saving.ProxyMemory),
			textui.Number(s.Proxies), textui.Bytes(s.PerProxy.Base) + " -> " + textui.Bytes(s.PerProxy.Head), textui.Number(len(s.Hosts)),
		})
	}
	p.Blank()
	p.Table(rows, "PER PROXY")
}

// riskLines merges the risks of all proposals by outcome.
func riskLines(r *suggest.Report) []string {
	lines := append(outcomeLines(r), silenceLines(r, fewNames)...)
	if len(lines) > 0 {
		lines = append(lines, "To list all hosts and workloads, use -o html or -o json.")
	}
	return lines
}

func outcomeLines(r *suggest.Report) (lines []string) {
	for _, outcome := range suggest.Outcomes {
		if hosts := r.OmittedHosts(outcome); len(hosts) > 0 {
			hosts[0] = naming.ShortName(hosts[0])
			lines = append(lines, "To "+textui.Examples(hosts, 1)+": "+outcomeTexts[outcome])
		}
	}
	return lines
}

func silenceLines(r *suggest.Report, named int) []string {
	var cronJobs, others []string
	for i := range r.Proposals {
		for _, workload := range r.Proposals[i].Silent {
			if name := workload + " in " + r.Proposals[i].Object.Namespace; strings.HasPrefix(workload, "cronjob/") {
				cronJobs = append(cronJobs, name)
			} else {
				others = append(others, name)
			}
		}
	}
	if silent := slices.Concat(cronJobs, others); len(silent) > 0 {
		return []string{"No traffic from " + textui.Examples(silent, named)}
	}
	return nil
}

// printLimitations only counts routine assumptions, such as synthesized pod addresses, unless rows is unlimited.
func printLimitations(p *textui.Printer, diagnostics []result.Diagnostic, gaps []result.Gap, rows int) {
	var blocking, others, routine []string
	for _, d := range diagnostics {
		if d.Blocking() {
			blocking = append(blocking, "skipped: "+d.Source.String()+": "+d.Text)
		}
	}
	for _, g := range livecluster.MergeForbidden(gaps) {
		switch text := report.GapText(g); {
		case g.Blocking():
			blocking = append(blocking, text)
		case g.Kind != result.Assumed || g.Counted || rows == math.MaxInt:
			others = append(others, text)
		default:
			routine = append(routine, text)
		}
	}
	if len(blocking)+len(gaps) == 0 {
		return
	}
	section := p.Section("Limitations and assumptions")
	printSome(section, slices.Concat(blocking, others), max(rows, min(len(blocking), 1)), section.Text)
	if len(routine) > 0 {
		section.Text(textui.Count(len(routine), "assumption", "assumptions") + " about details missing from the input (use --all to list)")
	}
}

// ManifestNotes returns what a user who only requested the manifests still needs to know.
func ManifestNotes(r *suggest.Report) []string {
	var out []string
	if len(r.Proposals) > 0 || !r.HasDeclined() {
		out = append(out, "note: "+verdict(r).Text)
	}
	for _, text := range r.Warnings {
		out = append(out, "warning: "+text)
	}
	for _, u := range r.Unused {
		out = append(out, "note: "+unusedText(u)+": "+textui.Examples(u.Hosts, 3))
	}
	for _, s := range r.Skipped {
		out = append(out, "skipped: "+s.Subject+": "+s.Reason)
	}
	for _, g := range r.Gaps {
		if g.Blocking() {
			out = append(out, report.GapText(g))
		}
	}
	return out
}
