package sizereport

import (
	"math"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/suggest"
	"github.com/mesh-audit/mesh-audit/internal/shared/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
	"github.com/mesh-audit/mesh-audit/report"
)

// The default report shortens its lists until it fits this screen.
const (
	suggestLines, suggestColumns = 60, 80
	suggestRows                  = 10 // the most entries in a list
	fewNames                     = 3  // in a sentence
)

// SuggestText writes the ranked changes, their risks and the next steps. It lists at least top Sidecars.
func SuggestText(p *textui.Printer, r *suggest.Report, command Commands, all bool, top int) error {
	page := suggestPage{Report: r, command: command, top: top, risks: riskLines(r)}
	page.rows, page.changes, page.remarks = math.MaxInt, math.MaxInt, math.MaxInt
	if !all {
		page.shorten()
	}
	page.print(p)
	return p.Err()
}

// suggestPage is a text report with limits on the length of its lists.
type suggestPage struct {
	*suggest.Report
	command Commands
	risks   []string
	top     int

	rows    int // Sidecars
	changes int // instructions for the other changes
	remarks int // entries in each other list; 0 also reduces explanations to one sentence
}

// shorten fits the report on the screen. Remarks go first, and the report grows longer rather than lose its main results.
func (r *suggestPage) shorten() {
	const fewestRows, fewestChanges = 5, 2
	tooLong := func() bool {
		var text strings.Builder
		r.print(textui.New(&text, suggestColumns, false))
		return strings.Count(text.String(), "\n") > suggestLines+r.top
	}
	r.rows, r.changes, r.remarks = suggestRows, suggestRows, suggestRows
	for r.remarks > 0 && tooLong() {
		r.remarks--
	}
	for r.changes > fewestChanges && tooLong() {
		r.changes--
	}
	for r.rows > fewestRows && tooLong() {
		r.rows--
	}
}

// brief returns the first sentence of a text if the report is short of space.
func (r *suggestPage) brief(text string) string {
	if first, _, more := strings.Cut(text, ". "); more && r.remarks == 0 {
		return first + "."
	}
	return text
}

// printChanges prints the steps of the changes other than Sidecars. A report that is short of space does not repeat a risk.
func (r *suggestPage) printChanges(p *textui.Printer) {
	if len(r.Notes) == 0 {
		return
	}
	section, shown := p.Section(notesHeading), min(r.changes, len(r.Notes))
	for i, f := range noteFindings(r.Report)[:shown] {
		risk := len(f.Notes) - 1
		f.Notes[risk].Text = r.brief(r.Notes[i].Risk)
		if r.remarks == 0 && i > 0 && r.Notes[i-1].Risk == r.Notes[i].Risk {
			f.Notes[risk].Text = "Same as above."
		}
		section.Text(f.Headline)
		section.Indent().Notes(f.Notes...)
	}
	printOmitted(section, len(r.Notes)-shown)
}

func (r *suggestPage) print(p *textui.Printer) {
	headline := verdict(r.Report)
	p.Headline(headline.Style, headline.Label, headline.Text)
	for _, m := range alerts(r.Report) {
		if m.Style == textui.Warning {
			m.Text = r.brief(m.Text)
		}
		p.Headline(m.Style, m.Label, m.Text)
	}
	p.Blank()
	printSome(p, missingFindings(r.Report), max(r.rows/3, 1), p.Finding)
	r.printRanking(p)
	printLevels(p, r.Report, max(r.remarks/3, 1))
	r.printProposals(p)
	printLines(p, riskHeading, r.risks, len(r.risks))
	r.printChanges(p)
	var unused, skipped []string
	for _, u := range r.Unused {
		unused = append(unused, unusedText(u)+": "+textui.Examples(u.Hosts, max(r.remarks/3, 1)))
	}
	for _, s := range r.Skipped {
		skipped = append(skipped, s.Subject+": "+r.brief(s.Reason))
	}
	printLines(p, unusedHeading, unused, max(r.remarks, 1))
	printLines(p, skippedHeading, skipped, max(r.remarks, 1))
	if steps := nextSteps(r.Report, r.command); len(steps) > 0 {
		section := p.Section(nextHeading)
		for _, step := range steps {
			section.Item(textui.Plain, step.Label, step.Text)
			section.Indent().Code(step.Code)
		}
		if r.remarks == math.MaxInt {
			printLogSettings(section, r.AccessLogs, r.remarks)
		}
	}
	printLimitations(p, r.Diagnostics, r.Gaps, r.remarks)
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

func (r *suggestPage) printRanking(p *textui.Printer) {
	if len(r.Ranking) == 0 && r.Ambient == nil {
		return
	}
	rows := [][]string{{"CHANGE", "CONFIG", "PROXY MEMORY", "ISTIOD POD", "EVIDENCE"}}
	for _, c := range r.Ranking {
		rows = append(rows, []string{
			c.Name, textui.Bytes(c.Saving.Bytes), textui.Memory(c.Saving.ProxyMemory), memory(c.Saving), evidenceTexts[c.Evidence],
		})
	}
	var notes []string
	if len(r.Ranking) > 1 {
		notes = append(notes, rankingNote)
	}
	if r.Ambient != nil {
		cells, note := ambientRow(r.Ambient)
		rows = append(rows, cells)
		notes = append(notes, note)
	}
	p.Blank()
	p.Table(withPushColumn(rows, r.Report), "ISTIOD POD", "PROXY MEMORY")
	for _, note := range notes {
		p.Text(note)
	}
}

func (r *suggestPage) printProposals(p *textui.Printer) {
	if len(r.Proposals) == 0 {
		return
	}
	listed := r.worthListing()
	shown := min(max(r.rows, r.top, 1), len(listed))
	rows := [][]string{{"SIDECAR", "ACTION", "CONFIG", "PROXY MEMORY", "PROXIES", "PER PROXY", "HOSTS"}}
	for i := range shown {
		s := &listed[i]
		rows = append(rows, []string{
			proposalName(s), action(s), textui.Bytes(s.Saving.Bytes), textui.Memory(s.Saving.ProxyMemory),
			textui.Number(s.Proxies), textui.Bytes(s.PerProxy.Base) + " -> " + textui.Bytes(s.PerProxy.Head), textui.Number(len(s.Hosts)),
		})
	}
	p.Blank()
	p.Table(rows, "PER PROXY")
	printOmitted(p, len(r.Proposals)-shown)
}

// worthListing omits the new Sidecars of the namespaces that save less than 1%, unless no others remain.
func (r *suggestPage) worthListing() []suggest.Proposal {
	saved := map[string]int64{}
	for i := range r.Proposals {
		saved[r.Proposals[i].Object.Namespace] += r.Proposals[i].Saving.Bytes
	}
	listed := slices.DeleteFunc(slices.Clone(r.Proposals), func(p suggest.Proposal) bool {
		return !p.Update && 100*saved[p.Object.Namespace] < r.Bytes
	})
	if len(listed) == 0 || r.top > 0 || r.rows == math.MaxInt {
		return r.Proposals
	}
	return listed
}

// riskLines merges the risks of all proposals by outcome.
func riskLines(r *suggest.Report) (lines []string) {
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
	for _, outcome := range suggest.Outcomes {
		if hosts := r.OmittedHosts(outcome); len(hosts) > 0 {
			lines = append(lines, "To "+textui.Examples(hosts, 1)+": "+outcomeTexts[outcome])
		}
	}
	if silent := slices.Concat(cronJobs, others); len(silent) > 0 {
		lines = append(lines, "No traffic seen from "+textui.Examples(silent, 3))
	}
	if len(lines) > 0 {
		lines = append(lines, "To list all hosts and workloads, use -o html or -o json.")
	}
	return lines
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
	v := verdict(r)
	out := []string{"note: " + v.Text}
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
