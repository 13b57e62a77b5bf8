package report

import (
	"io"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// Limits of a comment without --all, in words. A patch does not count.
const (
	commentWords = 600
	// findingWords leaves room for the environments and their sizes, so that those do not decide which findings are visible.
	findingWords  = 440
	manifestWords = 90
)

// DiffMarkdown writes a comment for a pull request: what happens to requests, why, and what to edit.
func DiffMarkdown(out io.Writer, d *result.Diff) error {
	l := listFindings(d, false)
	l.notes = slices.DeleteFunc(l.notes, func(f *changeFinding) bool { return f.kind == assumptionNote })
	limits := commentLimits{
		problems: visibleFindings, repeats: visibleRepeats, notes: visibleNotes, rows: commentRows,
		names: diffTargets, manifestWords: manifestWords,
	}
	for newComment(l, limits).findings(false).words() > findingWords && limits.showFewerFindings() {
	}
	for newComment(l, limits).complete().words() > commentWords && limits.showFewerRows() {
	}
	return newComment(l, limits).complete().write(out, "diff")
}

// DiffMarkdownAll is like DiffMarkdown, but shows every finding, and adds the details of each environment.
// It is never longer than GitHub allows.
func DiffMarkdownAll(out io.Writer, d *result.Diff) error {
	limits := commentLimits{
		problems: unlimited, repeats: unlimited, notes: unlimited, rows: commentRows, names: diffTargets, manifestWords: unlimited,
	}
	c := newComment(listFindings(d, true), limits).complete()
	var text strings.Builder
	printDetails(textui.New(&text, commandWidth, false), d, DiffOptions{All: true})
	lines := text.String()
	if room := max(0, c.left-markdownTail); len(lines) > room {
		end := strings.LastIndexByte(lines[:room], '\n') + 1
		c.dropped += strings.Count(lines[end:], "\n")
		lines = lines[:end]
	}
	if lines != "" {
		c.unfold("Complete report", []string{fenced("text", lines)})
	}
	return c.write(out, "diff")
}

// commentLimits say how many items of each kind a comment shows. It omits only whole items, and never cuts a sentence.
type commentLimits struct {
	problems, repeats, notes, rows int
	names                          int // in a list of hosts that no headline names
	manifestWords                  int
	omitsDetails                   bool // of the causes
}

// showFewerFindings returns false if nothing more can be omitted. Whatever it omits is counted.
func (c *commentLimits) showFewerFindings() bool {
	switch {
	case c.repeats > 1:
		c.repeats--
	case c.notes > c.problems:
		c.notes--
	case c.problems > 1:
		c.problems--
	case !c.omitsDetails:
		c.omitsDetails = true
		c.manifestWords = 0
	case c.notes > 0:
		c.notes--
	case c.names > namedClients:
		c.names /= 2
	case c.problems > 0: // a message of the analysis can have any length
		c.problems--
	default:
		return false
	}
	return true
}

func (c *commentLimits) showFewerRows() bool {
	if c.rows == 0 {
		return c.showFewerFindings()
	}
	c.rows--
	return true
}

func (c *comment) words() int { return len(strings.Fields(c.text.String())) - c.patchWords }

// comment prints the list of findings as Markdown.
type comment struct {
	*markdown
	list   *findingList
	limits commentLimits

	patchWords int
	explained  []*changeFinding // whose causes the comment has
}

func newComment(l *findingList, limits commentLimits) *comment {
	return &comment{markdown: &markdown{left: markdownLimit - markdownTail}, list: l, limits: limits}
}

func (c *comment) complete() *comment {
	heading := strings.TrimSuffix("### mesh-audit: "+plain(listText(c.list.differing, namedEnvironments)), ": ")
	if flags := c.list.simulated; len(flags) > 0 {
		heading += " (simulated: " + code(strings.Join(flags, " ")) + ")"
	}
	c.add(heading + "\n")
	c.findings(true)
	for _, offer := range c.list.acceptOffers() {
		if offer.isLikely {
			c.add("\n" + plain(offer.sentence()) + "\n\n" + commandBlock(offer.command))
		} else {
			text := joinSentences(offer.outageText(), upperFirst(acceptInstruction))
			c.unfold(offer.premise, []string{plain(text) + "\n\n" + commandBlock(offer.command)})
		}
	}
	c.proxies()
	return c
}

// escapeWords is like plain, but shortens only a very long word.
func escapeWords(text string) string {
	return strings.Join(mapped(strings.Split(text, " "), plain), " ")
}

// findings writes the problems, the patch and the notes.
func (c *comment) findings(namesEnvironments bool) *comment {
	l := c.list
	if !namesEnvironments {
		l = new(*l)
		l.views = l.views[:1]
	}
	problems, omitted := l.visibleProblems(c.limits.problems, c.limits.repeats)
	var earlier []*changeFinding
	for _, block := range blocksOf(problems) {
		for i, f := range block {
			c.headline(l, f)
			if outages := f.unnamedOutages(); len(outages) > 0 {
				c.add("\n" + escapeWords(outagesText(outages, c.limits.names)) + "\n")
			}
			c.cause(block, i)
			c.accessRows(f, earlier)
			earlier = append(earlier, f)
		}
		c.step(block[0].next)
	}
	if len(omitted) > 0 {
		c.add("\n" + escapeWords(l.omittedProblemsText(omitted, c.limits.names)) + "\n")
	}
	c.repairs()
	differing, unchanged := l.splitOutcomes()
	for _, f := range differing {
		c.headline(l, f)
		if f != l.first() {
			continue
		}
		if len(l.notes) == 0 && !f.statesEdit {
			c.cause(findingBlock{f}, 0)
		}
		c.step(f.next)
	}
	c.notes(l)
	for _, f := range unchanged {
		c.headline(l, f)
	}
	c.examples(problems)
	return c
}

// headline names the environments, unless the title does.
func (c *comment) headline(l *findingList, f *changeFinding) {
	label, text := l.headline(f)
	if len(f.environments) == len(c.list.views) && !f.isNoDifference() {
		label = f.label
	}
	c.add("\n**" + escapeWords(joinSentences(label, text)) + "**\n")
}

func (c *comment) cause(block findingBlock, i int) {
	label, text := block.cause(i)
	if label == "" {
		return
	}
	if text != "" && slices.ContainsFunc(c.explained, block[i].hasCausesOf) {
		text = "The same as above."
	}
	c.explained = append(c.explained, block[i])
	if details := block[i].detailSentences(); len(details) > 0 && !c.limits.omitsDetails {
		if text != "" {
			details = slices.Insert(details, 0, endSentence(text))
		}
		text = joinSentences(details...)
	}
	if text != "" {
		c.add("\n**" + label + "** " + escapeWords(text) + "\n")
	}
}

func (f *changeFinding) detailSentences() (sentences []string) {
	for _, note := range f.details {
		if note.Label == afterLabel {
			note.Text = "the result is " + note.Text
		}
		sentences = append(sentences, textui.Sentence(note.Text))
	}
	if f.evidence.Text != "" && isObserved(f.requests[0]) { // a reader cannot find this client in the manifests
		sentences = append(sentences, endSentence(f.evidence.Text))
	}
	return sentences
}

func isObserved(c *result.CallChange) bool {
	return c.Seen && len(c.KnownClients) > 0 && !isViaGateway(c)
}

// accessRows say who loses which requests, if the headline cannot.
func (c *comment) accessRows(f *changeFinding, earlier []*changeFinding) {
	if !f.hasExamples || c.limits.omitsDetails {
		return
	}
	v := f.view
	rows, rest := split(v.changedAccess(f.withoutShownRows(earlier)), namedClients)
	for i, row := range rows {
		text := targetText(row.AccessTarget, true) + " from " + v.rowClientNames(row) + ": " + v.accessSummary(row, namedRequests)
		if i == len(rows)-1 && len(rest) > 0 {
			text += " (and " + withCommas(len(rest)) + " more)"
		}
		c.add(listStart(i) + "- " + escapeWords(text) + "\n")
	}
}

// listStart returns the blank line before the first item of a list.
func listStart(i int) string {
	if i == 0 {
		return "\n"
	}
	return ""
}

func (c *comment) step(next nextStep) {
	if next.why != "" {
		c.add("\n**Why:** " + escapeWords(next.why) + "\n")
	}
	if next.text != "" {
		c.add("\n**Next:** " + escapeWords(next.text) + "\n")
	}
	c.manifests(next.manifests)
	if next.remedy != "" {
		c.add("\n" + commandBlock(next.remedy))
	}
}

func (c *comment) manifests(yaml string) {
	switch {
	case yaml == "":
	case len(strings.Fields(yaml)) > c.limits.manifestWords:
		c.add("\nFor the manifests, use `--all`.\n")
	default:
		var block strings.Builder
		textui.New(&block, 0, false).Code(yaml)
		c.add("\n" + fenced("yaml", block.String()))
	}
}

// repairs are never collapsed or indented, so that they can be copied.
func (c *comment) repairs() {
	if patch, command := c.list.patch(); patch != "" {
		var block strings.Builder
		textui.New(&block, 0, false).Patch(patch)
		text := fenced("diff", block.String())
		if len(text) < c.left {
			c.patchWords = len(strings.Fields(text))
		}
		c.add("\n" + text)
		if command != "" {
			c.add("\n" + commandBlock(command))
		}
	}
	fixes, omitted := split(c.list.missingImports(), c.limits.problems)
	for _, fix := range fixes {
		for _, note := range fix.notes() {
			c.add("\n" + escapeWords(fix.title()+". "+note.Text) + "\n")
			c.manifests(note.Code)
		}
	}
	if len(omitted) > 0 {
		c.add("\nFor the imports of " + count(len(omitted), "more Sidecar", "more Sidecars") + ", use `--all`.\n")
	}
}

func (c *comment) notes(l *findingList) {
	notes, omitted := split(l.notes, c.limits.notes)
	for i, f := range notes {
		text := escapeWords(l.line(f))
		switch {
		case f.label != "":
			text = "**" + f.label + "** " + text
		case f.kind <= exposureNote:
			text = "**" + text + "**"
		}
		c.add(listStart(i) + "- " + text + "\n")
	}
	if len(omitted) > 0 {
		c.add(listStart(len(notes)) + "- " + escapeWords(omittedNotesText(omitted, c.limits.names)) + "\n")
	}
}

// examples folds the requests that the headlines cannot name, because --accept covers them too.
func (c *comment) examples(problems []*changeFinding) {
	var entries []string
	for _, f := range problems {
		if !f.hasExamples {
			continue
		}
		first := f.requests[0]
		var notes []textui.Note
		if known := knownClientNotes([]*result.CallChange{first}, 1); len(first.KnownClients) > 0 && len(known) > 0 {
			notes = known[:1]
		}
		_, others := split(f.subjects, 1)
		visible, _ := split(f.unnamedOutages(), c.limits.names)
		others = slices.DeleteFunc(slices.Clone(others), sets.New(visible...).Has)
		if len(others) > 0 {
			notes = append(notes, textui.Note{Label: "also", Text: listText(others, c.limits.names)})
		}
		switch request := requestText(&first.Call); {
		case !f.view.showsAsAccess(first):
			entries = append(entries, "- "+code(request)+"\n"+noteList(notes))
		case len(f.view.changedAccess(f.requests)) > namedClients:
			entries = append(entries, "- "+plain(listText(f.subjects, c.limits.names))+"\n")
		}
	}
	c.unfold("Affected requests", distinct(entries))
}

// proxies writes the one section about proxy configuration. It is open if the growth needs a remedy.
func (c *comment) proxies() {
	l := c.list
	resized := l.resized()
	if len(resized) == 0 {
		return
	}
	detailed := resized[0]
	if i := slices.IndexFunc(resized, (*diffView).needsRemedy); i >= 0 {
		detailed = resized[i]
	}
	rows := detailed.hostRows(c.limits.rows)
	if detailed.matchesCondition("memory") {
		rows = append(rows, memoryChangeText(detailed.Summary.Memory))
	}
	if budget := budgetText(detailed.Diff); budget != "" {
		rows = append(rows, "Budget: "+budget)
	}
	var entries []string
	if len(l.views) > 1 && len(rows) > 0 {
		entries = append(entries, "In "+plain(detailed.Environment)+":\n\n")
	}
	for _, row := range rows {
		entries = append(entries, "- "+escapeWords(row)+"\n")
	}
	if detailed.needsRemedy() {
		remedies, _ := split(detailed.growthAdvice(), max(1, c.limits.rows))
		for i, remedy := range remedies {
			if i == 0 {
				entries = append(entries, "\n"+plain(growthHeading+l.in(detailed))+":\n\n")
			}
			entries = append(entries, "- "+escapeWords(remedy)+"\n")
		}
	}
	switch {
	case len(entries) == 0:
		c.add("\n" + plain(l.sizeSummary()) + "\n")
	case detailed.needsRemedy():
		c.details("<details open>", l.sizeSummary(), entries)
	default:
		c.unfold(l.sizeSummary(), entries)
	}
}
