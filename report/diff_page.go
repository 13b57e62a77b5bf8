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

// DiffHTML writes the differences between two meshes as a self-contained page. Its header has the findings,
// and then the figures of each environment. input describes the filters and the traffic data.
func DiffHTML(out io.Writer, d *result.Diff, input string) error {
	l := listFindings(d)
	environments := environmentsOf(d)
	sections, titles := sharedSections(environments)
	blocks := l.headerBlocks()
	for _, e := range environments {
		blocks = append(blocks, e.figuresBlock(titles[e.Diff])...)
	}
	page := blocks[0]
	page.Command = "diff"
	page.Subject = d.Base.Label + " → " + d.Head.Label
	page.Input = input
	page.Sections = sections
	page.Others = blocks[1:]
	for _, offer := range l.acceptOffers() {
		listing := htmlreport.Listing{Title: offer.acceptSentence(), Code: offer.command, Open: true}
		page.Sections = withAcceptance(page.Sections, listing)
	}
	if red := slices.DeleteFunc(environments, func(e environment) bool { return e.Result == result.GatePassed }); len(red) > 1 {
		page.Title = strings.Join(mapped(red, func(e environment) string {
			return strings.TrimSuffix(e.prefix+verdictOf(viewOf(e.Diff)).label, ":")
		}), ", ")
	}
	return page.Write(out)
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
	first, rest := split(l.problems, visibleFindings)
	add(first)
	if patch, command := l.patch(); patch != "" && len(blocks) > 0 {
		blocks[len(blocks)-1].Patch = &htmlreport.Patch{Diff: patch, Command: command}
	}
	add(rest)
	add(l.outcomes)
	last := blocks[len(blocks)-1]
	for _, f := range l.notes {
		last.Notes = append(last.Notes, htmlreport.Message{Style: noteStyle(f), Label: f.label, Text: l.line(f)})
	}
	return blocks
}

func (l *findingList) findingBlock(block findingBlock, i int) *htmlreport.Page {
	f := block[i]
	label, text := l.headline(f)
	page := &htmlreport.Page{Verdict: htmlreport.Message{Style: f.style, Label: label, Text: text}}
	if f.label == noNewFailures { // the heading is the first sentence
		page.Verdict.Text = ""
		page.Summary = text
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

// figuresBlock has the sizes, the conditions and the counts of one environment, or is empty. titles maps the titles of its sections.
func (e environment) figuresBlock(titles map[string]string) []*htmlreport.Page {
	v := viewOf(e.Diff)
	page := &htmlreport.Page{Digests: e.proxyDigests(), Stats: v.stats()}
	for i := range page.Digests {
		page.Digests[i].Section = titles[page.Digests[i].Section]
	}
	for _, a := range v.conditionAlerts() {
		page.Alerts = append(page.Alerts, htmlreport.Message{Style: a.style, Label: a.label, Text: a.text})
	}
	if len(page.Digests)+len(page.Stats)+len(page.Alerts) == 0 {
		return nil
	}
	page.Summary = e.prefix + proxyCounts(e.Diff).sentences()
	return []*htmlreport.Page{page}
}

// sharedSections returns the sections of all environments. A section that several have appears once.
// Its title names the environments, so titles has the new title of each section of each environment.
func sharedSections(environments []environment) (sections []htmlreport.Section, titles map[*result.Diff]map[string]string) {
	var owners [][]environment
	titles = map[*result.Diff]map[string]string{}
	for _, e := range environments {
		titles[e.Diff] = map[string]string{}
		for _, s := range viewOf(e.Diff).pageSections() {
			i := slices.IndexFunc(sections, func(other htmlreport.Section) bool { return reflect.DeepEqual(s, other) })
			if i < 0 {
				i = len(sections)
				sections = append(sections, s)
				owners = append(owners, nil)
			}
			owners[i] = append(owners[i], e)
		}
	}
	for i := range sections {
		title := sections[i].Title
		if len(owners[i]) < len(environments) {
			sections[i].Title = strings.Join(mapped(owners[i], func(e environment) string { return e.Environment }), ", ") + ": " + title
		}
		for _, e := range owners[i] {
			titles[e.Diff][title] = sections[i].Title
		}
	}
	return sections, titles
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

// quietWarningsSection has the warnings that can be missing from the findings.
func (v *diffView) quietWarningsSection() htmlreport.Section {
	table := htmlreport.NewTable("Other warnings", "File", "Warning")
	for _, w := range v.Warnings {
		if w.Unchanged || w.Redundant {
			table.Add(htmlreport.Text(w.Source.String()), htmlreport.Text(w.Text))
		}
	}
	return table.Section("")
}
