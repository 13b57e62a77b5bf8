package report

import (
	"io"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

// DiffHTML writes the differences between two meshes as a self-contained page. Its header has the findings,
// and then the figures of each environment. input describes the filters and the traffic data.
func DiffHTML(out io.Writer, d *result.Diff, input string) error {
	l := listFindings(d, false)
	l.leadWithRisk()
	blocks := l.headerBlocks()
	var sections []htmlreport.Section
	for _, e := range detailed(environmentsOf(d)) {
		for _, s := range viewOf(e.Diff).pageSections() {
			s.Title = e.prefix + s.Title
			sections = append(sections, s)
		}
		blocks = append(blocks, e.figuresBlock()...)
	}
	page := blocks[0]
	page.Command = "diff"
	page.Subject = d.Base.Label + " → " + d.Head.Label
	page.Input = input
	page.Title = l.resultsTitle()
	page.Sections = sections
	page.Others = blocks[1:]
	for _, offer := range l.acceptOffers() {
		listing := htmlreport.Listing{Title: offer.sentence(), Code: offer.command, Open: true}
		page.Sections = withAcceptance(page.Sections, listing)
	}
	return page.Write(out)
}

// leadWithRisk keeps a green heading from standing above opened access, a new public route or a warning.
func (l *findingList) leadWithRisk() {
	isGreen := len(l.problems) == 0 && l.outcomes[0].label != warningLabel
	hasRisk := len(l.notes) > 0 && l.notes[0].kind <= warningNote
	if !isGreen || !hasRisk {
		return
	}
	risk := l.notes[0]
	l.notes = l.notes[1:]
	heading := &changeFinding{kind: outcomeFinding, label: warningLabel, environments: risk.environments, view: risk.view}
	heading.isOfRepository = risk.isOfRepository
	heading.text = risk.noteSentence()
	if risk.label != "" && risk.label != plainWarningLabel {
		heading.text = risk.label + " " + heading.text
	}
	l.outcomes = slices.Insert(l.outcomes, 0, heading)
}

// resultsTitle has the worst label of each red environment, the worst first. It is empty unless there are several.
func (l *findingList) resultsTitle() string {
	var names, results []string
	for _, f := range l.problems {
		for _, name := range f.environments {
			if f.decides && !slices.Contains(names, name) {
				names = append(names, name)
				results = append(results, name+": "+strings.TrimSuffix(f.label, ":"))
			}
		}
	}
	if len(results) < 2 {
		return ""
	}
	return strings.Join(results, ", ")
}

// headerBlocks has every finding. The patch follows those that a comment shows.
func (l *findingList) headerBlocks() (blocks []*htmlreport.Page) {
	add := func(findings []*changeFinding) {
		for _, block := range blocksOf(findings) {
			for i := range block {
				blocks = append(blocks, l.findingBlock(block, i))
			}
		}
	}
	first, rest := l.visibleProblems(visibleFindings, visibleRepeats)
	add(first)
	if patch, command := l.patch(); patch != "" && len(blocks) > 0 {
		blocks[len(blocks)-1].Patch = &htmlreport.Patch{Diff: patch, Command: command}
	}
	add(rest)
	differing, unchanged := l.splitOutcomes()
	for _, f := range differing {
		add([]*changeFinding{f})
	}
	last := blocks[len(blocks)-1]
	for _, f := range l.notes {
		last.Notes = append(last.Notes, htmlreport.Message{Style: f.style(), Label: f.label, Text: l.line(f)})
	}
	add(unchanged)
	return blocks
}

func (l *findingList) findingBlock(block findingBlock, i int) *htmlreport.Page {
	f := block[i]
	label, text := l.headline(f)
	page := &htmlreport.Page{Verdict: htmlreport.Message{Style: f.style(), Label: label, Text: text}}
	if f.label == noNewFailures { // the heading is the first sentence
		page.Verdict.Text = ""
		page.Summary = text
	}
	if outages := f.unnamedOutages(); len(outages) > 0 {
		page.Summary = outagesText(outages, diffTargets)
	}
	if label, cause := block.cause(i); label != "" {
		if cause != "" {
			page.Alerts = append(page.Alerts, htmlreport.Message{Label: label, Text: cause})
		}
		for _, note := range f.details {
			page.Alerts = append(page.Alerts, htmlreport.Message{Label: "Why:", Text: textui.Sentence(note.Text)})
		}
	}
	if i < len(block)-1 {
		return page
	}
	if f.next.why != "" {
		page.Alerts = append(page.Alerts, htmlreport.Message{Label: "Why:", Text: f.next.why})
	}
	page.Next = f.next.text
	for _, code := range []string{f.next.remedy, f.next.manifests} {
		if code != "" {
			page.NextEdits = append(page.NextEdits, htmlreport.Listing{Code: code})
		}
	}
	return page
}

// figuresBlock has the sizes, the conditions and the counts of one environment, or is empty.
func (e environment) figuresBlock() []*htmlreport.Page {
	v := viewOf(e.Diff)
	page := &htmlreport.Page{Digests: e.proxyDigests(), Stats: v.stats()}
	for _, a := range v.conditionAlerts() {
		page.Alerts = append(page.Alerts, htmlreport.Message{Style: a.style, Label: a.label, Text: a.text})
	}
	if len(page.Digests)+len(page.Stats)+len(page.Alerts) == 0 {
		return nil
	}
	page.Summary = e.prefix + proxyCounts(e.Diff).sentences()
	return []*htmlreport.Page{page}
}

// withAcceptance adds a command to the section that precedes the first one about proxies.
func withAcceptance(sections []htmlreport.Section, command htmlreport.Listing) []htmlreport.Section {
	const title = "How to accept"
	if i := slices.IndexFunc(sections, func(s htmlreport.Section) bool { return s.Title == title }); i >= 0 {
		sections[i].Listings = append(sections[i].Listings, command)
		return sections
	}
	i := slices.IndexFunc(sections, func(s htmlreport.Section) bool { return strings.HasSuffix(s.Title, changesHeading) })
	if i < 0 {
		i = len(sections)
	}
	return slices.Insert(sections, i, htmlreport.Section{Title: title, Listings: []htmlreport.Listing{command}})
}

// pageSections has every detail of one environment.
func (v *diffView) pageSections() []htmlreport.Section {
	page := &htmlreport.Page{}
	reasons, limitations := v.reasonSections()
	if !v.leadsWithRequests() {
		page.Add(reasons...)
	}
	page.Add(htmlreport.ChangeMap(v.changedLinks()))
	for _, s := range v.sections() {
		page.Add(v.htmlSection(s))
	}
	if v.leadsWithRequests() {
		page.Add(reasons...)
	}
	page.Add(v.movesSection(), v.growthSection())
	page.Add(v.reviewSections()...)
	page.Add(v.acceptedSection(), findingsSection(newFindings, v.Findings.New, v.Findings.Rules), v.orderSection(), v.changesSection(),
		v.oneSidedSection(removedHeading, v.Gone), v.oneSidedSection(addedHeading, v.New), v.sizeSection(), v.inputsSection(),
		findingsSection(fixedFindings, v.Findings.Fixed, nil), v.quietWarningsSection(), limitations)
	return page.Sections
}

func (v *diffView) quietWarningsSection() htmlreport.Section {
	table := htmlreport.NewTable("Other warnings", "File", "Warning")
	for _, w := range v.quietWarnings() {
		table.Add(htmlreport.Text(w.Source.String()), htmlreport.Text(w.Text))
	}
	return table.Section("")
}
