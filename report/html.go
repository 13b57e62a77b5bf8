package report

import (
	"io"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

// LintHTML writes the findings as a self-contained page. input describes the source and filters.
func LintHTML(out io.Writer, l *result.Lint, input string) error {
	page := &htmlreport.Page{Command: "lint", Subject: count(len(l.Rules), "rule", "rules") + " checked", Input: input}
	page.Verdict.Text = lintCounts(l, false)
	rules := htmlreport.NewTable("Findings by rule", "Rule", "Severity", "Description", "Findings")
	position := map[string]int{}
	for i := range slices.Backward(l.Findings) {
		position[l.Findings[i].Rule] = i
	}
	inOrder := slices.Clone(l.Rules)
	slices.SortStableFunc(inOrder, func(a, b result.LintRule) int { return position[a.ID] - position[b.ID] })
	for _, rule := range inOrder {
		if found := slices.DeleteFunc(slices.Clone(l.Findings), func(f result.Finding) bool { return f.Rule != rule.ID }); len(found) > 0 {
			rules.Add(htmlreport.Text(rule.ID+" "+rule.Name), htmlreport.Text(string(found[0].Severity)),
				htmlreport.Text(rule.Title), htmlreport.Int(len(found)))
		}
	}
	inconclusive := htmlreport.NewTable("Inconclusive checks", "Rule", "Resource", "Details")
	for _, u := range l.Unjudged {
		inconclusive.Add(htmlreport.Text(u.Rule), htmlreport.Text(refText(u.Object)), htmlreport.Text(u.Text))
	}
	blocking, limitations := htmlreport.Limitations(l.Diagnostics, l.Gaps)
	page.Add(blocking, rules.Section("To read about a rule, run: kubectl mesh-audit lint RULE"),
		findingsSection("Findings", l.Findings, l.Rules),
		inconclusive.Section("These checks depend on resources outside the input."), limitations)
	return page.Write(out)
}

// findingsSection gives each finding without a fix the general advice of its rule.
func findingsSection(title string, findings []result.Finding, rules []result.LintRule) htmlreport.Section {
	advice := map[string]string{}
	for _, rule := range rules {
		advice[rule.ID] = adviceOf(rule)
	}
	section := htmlreport.Section{Title: title, HasSeverities: true}
	for i := range findings {
		f := &findings[i]
		layout := findingLayout(f)
		if len(f.Fix)+len(f.Commands) == 0 {
			layout.Notes = append(layout.Notes, textui.Note{Label: "advice", Text: advice[f.Rule]})
		}
		section.Findings = append(section.Findings, layout)
	}
	return section
}

// adviceOf returns a rule's description as plain text, without the first paragraph, which states the problem.
func adviceOf(rule result.LintRule) string {
	_, advice, _ := strings.Cut(rule.About, "\n\n")
	return strings.Join(strings.Fields(strings.ReplaceAll(advice, "`", "")), " ")
}

func (v *diffView) orderSection() htmlreport.Section {
	table := htmlreport.NewTable(orderHeading, "Constraint")
	for _, h := range v.Order.Hazards {
		table.Add(htmlreport.Text(v.hazardText(h)))
	}
	section := table.Section("")
	switch {
	case v.Order.Unsafe != "":
		section.Text = "No order is safe: " + v.Order.Unsafe
	case len(v.Order.Steps) > 0:
		section.Listings = []htmlreport.Listing{{Title: "Suggested order", Code: strings.Join(v.stepTexts(), "\n"), Open: true}}
	case len(v.Order.Hazards) > 0:
		section.Text = noOrderText
	}
	return section
}

func (v *diffView) inputsSection() htmlreport.Section {
	table := htmlreport.NewTable("Changed resources", "Change", "Proxies affected")
	blamed := map[string][]string{} // the groups of proxies whose changes the page attributes to each input
	for _, b := range v.blocksWithoutReasons() {
		for _, in := range b.causes {
			blamed[in.ID] = append(blamed[in.ID], b.audience.Groups...)
		}
	}
	for i := range v.Inputs {
		in := &v.Inputs[i]
		proxies := htmlreport.Int(max(in.Proxies, v.audienceOf(distinct(blamed[in.ID])).Proxies))
		if isInferred := in.Changes > 0 && !v.proven.ofSize.Has(in.ID); in.Unknown || isInferred {
			proxies = htmlreport.Number(int64(in.Proxies), "unknown")
		}
		table.Add(htmlreport.Text(inputText(in)), proxies)
	}
	return table.Section("")
}

// maxSidecarRows is the number of changes above which those of one Sidecar are summarized in one row.
const maxSidecarRows = 200

func (v *diffView) changesSection() htmlreport.Section {
	table := htmlreport.NewTable(changesHeading, "Envoy resource", "Change", "Proxies", "Workloads", "Cause")
	for _, b := range v.blocks() {
		kind, cause := htmlreport.Text(changeKinds[b.kind].heading), htmlreport.Text(b.why())
		proxies, workloads := htmlreport.Int(b.audience.Proxies), v.workloadsCell(b)
		if b.folded != nil && b.exceeds(maxSidecarRows) {
			table.Add(htmlreport.Text(b.summary()), kind, proxies, workloads, cause)
			continue
		}
		for _, line := range v.linesOf(b) {
			table.Add(htmlreport.Text(line), kind, proxies, workloads, cause)
		}
	}
	texts := []string{v.costText()}
	if memory := memoryChangeText(v.Summary.Memory); memory != "" {
		texts = append(append(texts, memory+"."), migrationCosts(v.Summary.Memory)...)
	}
	return table.Section(strings.Join(texts, " "))
}

func (v *diffView) oneSidedSection(title string, list []result.OneSided) htmlreport.Section {
	table := htmlreport.NewTable(title, "Workload")
	for _, text := range v.oneSidedTexts(list, len(list)) {
		table.Add(htmlreport.Text(text))
	}
	return table.Section("")
}
