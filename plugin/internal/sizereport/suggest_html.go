package sizereport

import (
	"io"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

// SuggestHTML writes the proposals with charts of the mesh before and after them.
func SuggestHTML(w io.Writer, r *suggest.Report, command Commands, input string) error {
	before, after, err := r.BeforeAndAfter()
	if err != nil {
		return err
	}
	page := &htmlreport.Page{Command: "suggest", Subject: meshText(&before.Audit.Mesh), Input: input, Verdict: leadingVerdict(r)}
	page.Alerts = slices.Concat(alerts(r, false), warningMessages(r, suggest.KeepsImports, suggest.Detail, suggest.Remark), riskAlert(r))
	titles, meshes := []string{""}, []*audit.Computation{before}
	if len(r.Proposals) > 0 {
		titles, meshes = []string{"Before", "After"}, append(meshes, after)
		n := int64(max(before.Audit.RunningProxies(), 1))
		page.Stats = []htmlreport.Stat{
			{Label: "Proxy memory saved", Value: textui.Memory(r.Selected.Saving.ProxyMemory)},
			{Label: "Configuration saved", Value: textui.Bytes(r.Selected.Saving.Bytes)},
			{Label: "Average proxy before", Value: textui.Bytes(r.Bytes / n)},
			{Label: "Average proxy after", Value: textui.Bytes(after.Audit.Mesh.Totals.Bytes / n)},
			{Label: "Estimated saving per istiod pod", Value: memory(r.Selected.Saving)},
		}
	}
	if LeadsWithPlan(r) {
		page.Stats = planStats(r.Plan)
		page.Add(planSections(r, command)...)
	}
	proposals, risks, err := proposalSections(r)
	if err != nil {
		return err
	}
	skipped := htmlreport.NewTable(skippedHeading, "Change", "Reason")
	for _, s := range skippedChanges(r) {
		skipped.Add(htmlreport.Text(s.Subject), htmlreport.Text(s.Reason))
	}
	next := htmlreport.Section{Title: nextHeading}
	for _, step := range nextSteps(r, command) {
		next.Listings = append(next.Listings, htmlreport.Listing{Title: step.Label + " " + step.Text, Code: step.Code, Open: true})
	}
	blocking, limitations := htmlreport.Limitations(r.Diagnostics, r.Gaps)
	ranking := htmlreport.NewTable("Changes by saving",
		"Change", "Configuration saved", "Proxy memory saved", "Memory saved per istiod pod", "Evidence")
	for _, c := range r.Ranking {
		ranking.Add(htmlreport.Text(c.Name), htmlreport.Bytes(c.Saving.Bytes), memoryCell(c.Saving.ProxyMemory),
			htmlreport.Number(c.Saving.IstiodMemory, memory(c.Saving)), htmlreport.Text(evidenceTexts[c.Evidence]))
	}
	unused := htmlreport.NewTable(unusedHeading, "Sidecar", "Hosts with no observed traffic")
	for _, u := range r.Unused {
		unused.Add(htmlreport.Text(u.Sidecar.Namespace+"/"+u.Sidecar.Name), htmlreport.Text(strings.Join(u.Hosts, ", ")))
	}
	page.Add(blocking, htmlreport.Section{Title: "Missing hosts", Findings: missingFindings(r)}, withAmbientRow(ranking, r.Ambient),
		hidingSection(r), keptSection(r), overheadSection(r), levelSection(r), proposals, risks,
		htmlreport.Section{Title: notesHeading, Findings: noteFindings(unplanned(r, r.Notes), command)}, unused.Section(""), skipped.Section(""),
		visibility(titles, meshes...), htmlreport.SizeChanges(sizeChanges(before.Audit, after.Audit)), next, limitations)
	page.OmitEmptyColumns()
	return page.Write(w)
}

func hidingSection(r *suggest.Report) htmlreport.Section {
	n := r.HidingNote()
	if n == nil || isPlanned(r, suggest.HideServices) {
		return htmlreport.Section{}
	}
	return htmlreport.Section{Title: "Unused Services", Findings: []textui.Finding{{Headline: hidingHeading(n), Notes: hidingNotes(n)}}}
}

func hidingNotes(n *suggest.Note) []textui.Note {
	notes := []textui.Note{{Label: "run", Code: strings.Join(n.Commands, "\n")}}
	for _, step := range n.StepsWithoutCommand() {
		notes = append(notes, textui.Note{Label: "change", Text: step})
	}
	notes = append(notes, textui.Note{Label: "risk", Text: n.Risk})
	if len(n.RestoreCommands) > 0 {
		notes = append(notes, textui.Note{Label: "restore", Code: strings.Join(n.RestoreCommands, "\n")})
	}
	return notes
}

// riskAlert counts the omitted hosts to which a request would fail.
func riskAlert(r *suggest.Report) []htmlreport.Message {
	hosts := map[string]bool{}
	for i := range r.Proposals {
		for _, risk := range r.Proposals[i].Risks {
			if risk.Outcome != suggest.Passthrough && risk.Outcome != suggest.EgressProxy {
				for _, host := range risk.Names {
					hosts[host] = true
				}
			}
		}
	}
	if len(hosts) == 0 {
		return nil
	}
	return []htmlreport.Message{{Style: textui.Warning, Label: "Risk:", Text: "Requests that are not in the traffic data could fail for " +
		textui.Count(len(hosts), "host", "hosts") + ". Review the risks below before you apply the Sidecars."}}
}

func proposalSections(r *suggest.Report) (proposals, risks htmlreport.Section, err error) {
	table := htmlreport.NewTable("Proposed Sidecars",
		"Sidecar", "Action", "Proxy memory saved", "Configuration saved", "istiod memory saved", "Proxies", "Hosts",
		"Workloads without observed traffic")
	outcomes := htmlreport.NewTable("Risks", "Sidecar", "Outcome", "Hosts", "Example")
	omitted := htmlreport.NewTable("All hosts that the Sidecars would stop importing", "Sidecars", "Host", "Outcome")
	omitted.Collapsed = true
	for i := range r.Proposals {
		p := &r.Proposals[i]
		name := htmlreport.Text(proposalName(p))
		table.Add(name, htmlreport.Text(action(p)), memoryCell(p.Saving.ProxyMemory),
			htmlreport.Bytes(p.Saving.Bytes), htmlreport.Number(p.Saving.IstiodMemory, memory(p.Saving)),
			htmlreport.Int(p.Proxies), htmlreport.Int(len(p.Hosts)), htmlreport.Text(strings.Join(p.Silent, ", ")))
		for _, risk := range p.Risks {
			outcomes.Add(name, htmlreport.Text(outcomeTexts[risk.Outcome]), htmlreport.Int(risk.Hosts),
				htmlreport.Abbreviated(risk.Example, risk.Names))
		}
	}
	for _, outcome := range suggest.Outcomes { // most severe first, in case the table is truncated
		hosts, omittedBy := omittedHosts(r, outcome)
		for _, host := range hosts {
			sidecars := htmlreport.Abbreviated(textui.Examples(omittedBy[host], 3), omittedBy[host])
			omitted.Add(sidecars, htmlreport.Text(host), htmlreport.Text(outcomeTexts[outcome]))
		}
	}
	risks = outcomes.Section("This section shows what happens if a workload sends a request to a host that its new Sidecar does not import.")
	risks.Tables = append(risks.Tables, omitted)
	proposals = table.Section(
		"The Sidecars are listed in the recommended rollout order. Namespaces that have a workload without observed traffic come last.")
	if r.Traffic != nil && len(r.Proposals) > 0 && !incomplete(r) {
		var manifests strings.Builder
		err = r.WriteYAML(&manifests)
		proposals.Listings = []htmlreport.Listing{{Title: "Sidecar manifests, with the reason for importing each host",
			Code: manifests.String(), Open: len(r.Proposals) == 1}}
	}
	return proposals, risks, err
}

// sizeChanges compares two audits of the same proxies.
func sizeChanges(before, after *result.Audit) []htmlreport.SizeChange {
	was, is := groupsByID(before), groupsByID(after)
	out := make([]htmlreport.SizeChange, 0, len(before.Proxies))
	for i := range before.Proxies {
		p := &before.Proxies[i]
		if p.Idle {
			continue
		}
		out = append(out, htmlreport.SizeChange{
			Workload: workloadOf(p), Proxies: 1, Before: was[p.Group].Bytes.Total, After: is[after.Proxies[i].Group].Bytes.Total,
		})
	}
	return out
}
