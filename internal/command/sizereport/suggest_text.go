package sizereport

import (
	"fmt"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/suggest"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
	"github.com/mesh-audit/mesh-audit/report"
)

// SuggestText writes the proposals, their risks and the next steps. command is the command line that produced them.
func SuggestText(p *textui.Printer, r *suggest.Report, command string) error {
	v := verdict(r)
	p.Headline(v.Style, v.Label, v.Text)
	for _, a := range alerts(r) {
		p.Headline(a.Style, a.Label, a.Text)
	}
	printMissing(p, r)
	printProposals(p, r)
	if len(r.Notes) > 0 {
		section := p.Section(notesHeading)
		for _, f := range noteFindings(r) {
			section.Text(f.Headline)
			section.Indent().Notes(f.Notes...)
		}
	}
	if len(r.Skipped) > 0 {
		section := p.Section(skippedHeading)
		for _, s := range r.Skipped {
			section.Text(s.Subject + ": " + s.Reason)
		}
	}
	printLimitations(p, r)
	if steps := nextSteps(r, command); len(steps) > 0 {
		section := p.Section(nextHeading)
		for _, step := range steps {
			section.Item(textui.Plain, step.Label, step.Text)
			section.Indent().Code(step.Code)
		}
	}
	return p.Err()
}

// CheckText writes only the observed hosts that existing Sidecars omit.
func CheckText(p *textui.Printer, r *suggest.Report, command string) error {
	switch {
	case incomplete(r):
		p.Headline(textui.Warning, "INCOMPLETE:", incompleteText)
	case len(r.Missing) > 0:
		p.Headline(textui.Error, "MISSING HOSTS:", missingText(r))
	default:
		p.Headline(textui.Success, "OK:", "existing Sidecars include all hosts in the traffic data.")
	}
	for _, text := range r.Warnings {
		p.Headline(textui.Warning, "Warning:", text)
	}
	printMissing(p, r)
	if len(r.Missing) > 0 {
		p.Text("To generate the updated Sidecars, run:")
		p.Indent().Code(command + " -o yaml")
	}
	printLimitations(p, r)
	return p.Err()
}

func printMissing(p *textui.Printer, r *suggest.Report) {
	p.Blank()
	for _, f := range missingFindings(r) {
		p.Finding(f)
	}
}

func printProposals(p *textui.Printer, r *suggest.Report) {
	if len(r.Proposals) == 0 {
		return
	}
	rows := [][]string{{"SIDECAR", "ACTION", "MEMORY", "SAVING", "ISTIOD MEMORY", "PROXIES", "PER PROXY", "HOSTS"}}
	for i := range r.Proposals {
		s := &r.Proposals[i]
		rows = append(rows, []string{
			proposalName(s), action(s), textui.Memory(s.Saving.ProxyMemory), textui.Bytes(s.Saving.Bytes), memory(s.Saving),
			textui.Number(s.Proxies), textui.Bytes(s.PerProxy.Base) + " -> " + textui.Bytes(s.PerProxy.Head), textui.Number(len(s.Hosts)),
		})
	}
	p.Table(rows, "PER PROXY")
	p.Text("MEMORY and SAVING are the total reductions in proxy memory and configuration. " +
		"ISTIOD MEMORY is the estimated memory saved per istiod pod.")
	var section *textui.Printer
	abridged := false
	for i := range r.Proposals {
		s := &r.Proposals[i]
		if len(s.Risks) == 0 {
			continue
		}
		if section == nil {
			section = p.Section(riskHeading)
		}
		section.Text(proposalName(s))
		if len(s.Silent) > 0 {
			section.Indent().Text("No traffic seen from " + silentText(s.Silent))
		}
		for _, risk := range s.Risks {
			hosts := risk.Example
			if risk.Hosts > 1 {
				hosts += " and " + textui.Number(risk.Hosts-1) + " more"
			}
			section.Indent().Text("To " + hosts + ": " + outcomeTexts[risk.Outcome])
			abridged = abridged || risk.Hosts > 1
		}
	}
	if abridged {
		section.Text("To list all hosts, use -o html or -o json.")
	}
}

// silentText names all CronJobs, which come first, and a few other workloads.
func silentText(workloads []string) string {
	n := min(len(workloads), 5)
	for n < len(workloads) && strings.HasPrefix(workloads[n], "cronjob/") {
		n++
	}
	text := strings.Join(workloads[:n], ", ")
	if n < len(workloads) {
		text += fmt.Sprintf(" and %d more (-o yaml lists all)", len(workloads)-n)
	}
	return text
}

// printLimitations omits routine assumptions, such as synthesized pod addresses, and gaps that cannot affect routing.
func printLimitations(p *textui.Printer, r *suggest.Report) {
	const shown = 8
	var lines []string
	for _, d := range r.Diagnostics {
		if d.Blocking() {
			lines = append(lines, "skipped: "+d.Source.String()+": "+d.Text)
		}
	}
	for _, g := range r.Gaps {
		if g.Blocking() || g.Kind != result.Assumed && !g.Beside {
			lines = append(lines, report.GapText(g))
		}
	}
	if len(lines) > shown {
		lines = append(lines[:shown], fmt.Sprintf("... and %d more (use -o json to list)", len(lines)-shown))
	}
	if len(lines) > 0 {
		section := p.Section("Limitations")
		for _, line := range lines {
			section.Text(line)
		}
	}
}

// ManifestNotes returns what a user who only requested the manifests still needs to know.
func ManifestNotes(r *suggest.Report) []string {
	v := verdict(r)
	out := []string{"note: " + v.Text}
	for _, text := range r.Warnings {
		out = append(out, "warning: "+text)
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
