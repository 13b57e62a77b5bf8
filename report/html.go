package report

import (
	"io"
	"reflect"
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

// DiffHTML writes the differences between two meshes as a self-contained page, failing requests first.
// input describes the filters and the traffic data.
func DiffHTML(out io.Writer, d *result.Diff, input string) error {
	environments := environmentsOf(d)
	var pages []*htmlreport.Page
	pageOf := map[*result.Diff]*htmlreport.Page{}
	var sections []htmlreport.Section
	var owners [][]environment // of each section, because environments share equal sections
	for _, same := range withSameBlock(environments) {
		for i, e := range same {
			e.prefix = prefixOf(same)
			own := e.page(input)
			pageOf[e.Diff] = own
			if len(pages) > 0 && e.Result == result.GatePassed { // only the first result and the red ones have cards
				own.Stats = nil
			}
			if i == 0 {
				pages = append(pages, own)
			}
			for _, s := range own.Sections {
				if j := slices.IndexFunc(sections, func(other htmlreport.Section) bool { return reflect.DeepEqual(s, other) }); j >= 0 {
					owners[j] = append(owners[j], e)
				} else {
					sections, owners = append(sections, s), append(owners, []environment{e})
				}
			}
		}
	}
	for i := range sections {
		if len(owners[i]) == len(environments) {
			continue
		}
		title := prefixOf(owners[i]) + sections[i].Title
		for _, e := range owners[i] {
			relinkDigests(pageOf[e.Diff], sections[i].Title, title)
		}
		sections[i].Title = title
	}
	page := pages[0]
	page.Sections, page.Others = sections, pages[1:]
	if red := slices.DeleteFunc(environments, func(e environment) bool { return e.Result == result.GatePassed }); len(red) > 1 {
		page.Title = strings.Join(mapped(red, func(e environment) string {
			return strings.TrimSuffix(e.prefix+verdictOf(viewOf(e.Diff)).label, ":")
		}), ", ")
	}
	return page.Write(out)
}

// withSameBlock groups the environments that one block of the header describes, including its headline and cause.
func withSameBlock(list []environment) (groups [][]environment) {
	for _, same := range withSameResults(list) {
		groups = append(groups, groupBy(same, func(e environment) [2]string {
			view := viewOf(e.Diff)
			cause, _ := view.cause()
			return [2]string{verdictOf(view).text(), cause}
		})...)
	}
	return groups
}

func relinkDigests(page *htmlreport.Page, oldTitle, newTitle string) {
	for i := range page.Digests {
		if page.Digests[i].Section == oldTitle {
			page.Digests[i].Section = newTitle
		}
	}
}

// heading splits the headline after its first sentence.
func (e environment) heading() (first htmlreport.Message, rest string) {
	v := verdictOf(viewOf(e.Diff))
	kept := min(1, len(v.statements))
	if v.label == noNewFailures {
		kept = 0
	}
	rest = strings.TrimSpace(v.statements[kept:].sentences() + notCheckedText(e.Diff))
	v.statements = v.statements[:kept]
	return htmlreport.Message{Style: v.style, Label: strings.TrimSpace(e.prefix + v.label), Text: v.text()}, rest
}

func (e environment) page(input string) *htmlreport.Page {
	d, view := e.Diff, viewOf(e.Diff)
	heading, rest := e.heading()
	next := view.nextStep()
	page := &htmlreport.Page{
		Command: "diff", Subject: d.Base.Label + " → " + d.Head.Label, Input: input,
		Verdict: heading,
		Summary: rest,
		Stats:   view.stats(),
		Digests: e.proxyDigests(),
		Next:    joinSentences(next.text, next.remedy),
	}
	page.NextEdits = view.repairListings(next)
	if cause, _ := view.cause(); cause != "" {
		page.Alerts = append(page.Alerts, htmlreport.Message{Label: "Cause:", Text: cause})
	}
	if next.why != "" {
		page.Alerts = append(page.Alerts, htmlreport.Message{Label: "Why:", Text: next.why})
	}
	if d.Base.Mesh.Partial != "" || d.Head.Mesh.Partial != "" {
		page.Alerts = append(page.Alerts, htmlreport.Message{Style: textui.Warning, Label: "PARTIAL:", Text: "Only one namespace was read."})
	}
	for _, a := range view.alertsOf(d) {
		page.Alerts = append(page.Alerts, htmlreport.Message{Style: a.style, Label: a.label, Text: a.text})
	}
	reasons, limitations := view.reasonSections()
	if !view.leadsWithRequests() {
		page.Add(reasons...)
	}
	page.Add(htmlreport.ChangeMap(view.changedLinks()))
	for _, s := range view.sections() {
		page.Add(view.htmlSection(s))
	}
	if view.leadsWithRequests() {
		page.Add(reasons...)
	}
	page.Add(view.movesSection())
	page.Add(view.growthSection())
	page.Add(view.reviewSections()...)
	page.Add(view.acceptedSection(), findingsSection(newFindings, d.Findings.New, d.Findings.Rules))
	if next.command != "" {
		page.Add(htmlreport.Section{Title: "How to accept", Listings: []htmlreport.Listing{{Title: next.accept, Code: next.command, Open: true}}})
	}
	page.Add(view.orderSection(), view.changesSection(),
		view.oneSidedSection(removedHeading, d.Gone), view.oneSidedSection(addedHeading, d.New), view.sizeSection(), view.inputsSection(),
		findingsSection(fixedFindings, d.Findings.Fixed, nil), limitations)
	return page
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
	for i := range v.Inputs {
		in := &v.Inputs[i]
		proxies := htmlreport.Int(in.Proxies)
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
		for _, line := range b.lines() {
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
