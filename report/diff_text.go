package report

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// findingsText prints the list of findings as text. With --all, it has no limits, and omits the excerpts of the details that follow.
type findingsText struct {
	*textui.Printer
	*findingList
	o DiffOptions
}

// linesAboveProxies leaves room for the input, the bytes and the first proxy row on a screen of 24 lines.
const linesAboveProxies = 18

func (t *findingsText) print() {
	problems, _ := t.shownProblems()
	hasOnlyRoutineNotes := len(t.notes) == 0 || t.notes[0].kind > lintNote
	leadsWithProxies := len(problems) > 0 || hasOnlyRoutineNotes && t.views[0].differenceIsVerdict() && len(t.resized()) > 0
	fitsScreen := t.o.All || t.findingLines() <= linesAboveProxies
	t.firstProblem()
	if !fitsScreen {
		t.proxies()
		t.Blank()
	}
	t.otherResults()
	if !leadsWithProxies {
		t.printNotes()
	}
	_, unchanged := t.splitOutcomes()
	t.printOutcomes(unchanged)
	if fitsScreen {
		t.proxies()
	}
	t.repairs()
	t.examples(problems)
	if notes, omitted := t.listedNotes(); leadsWithProxies && len(notes)+len(omitted) > 0 {
		t.Blank()
		t.printNotes()
	}
	t.matchedParts()
	for _, offer := range t.acceptOffers() {
		t.Blank()
		t.Text(offer.sentence())
		t.Indent().Indent().Shell(offer.command)
	}
	t.pointToAll()
}

func (t *findingsText) shownProblems() (visible, omitted []*changeFinding) {
	return t.visibleProblems(limit(t.o.All, visibleFindings), limit(t.o.All, visibleRepeats))
}

// firstProblem also writes the warnings without a location, because they can explain the failure.
func (t *findingsText) firstProblem() {
	problems, _ := t.shownProblems()
	if len(problems) == 0 {
		return
	}
	t.block(blocksOf(problems)[0])
	notes, _ := split(t.notes, limit(t.o.All, visibleNotes))
	for _, f := range notes {
		if f.isGeneralWarning() {
			t.note(f)
		}
	}
}

func (f *changeFinding) isGeneralWarning() bool {
	return f.kind == warningNote && f.label != "" && len(f.namedPlaces())+len(f.subjects) == 0
}

// otherResults writes the problems after the first block, and the environments without a problem.
func (t *findingsText) otherResults() {
	problems, omitted := t.shownProblems()
	_, blocks := split(blocksOf(problems), 1)
	for _, block := range blocks {
		t.Blank()
		t.block(block)
	}
	if len(omitted) > 0 {
		t.Blank()
		t.Text(t.omittedProblemsText(omitted, diffTargets))
	}
	differing, _ := t.splitOutcomes()
	t.printOutcomes(differing)
}

// findingLines measures at a fixed width, so that the order of the report does not depend on the terminal. It returns 0 without a problem.
func (t *findingsText) findingLines() int {
	if len(t.problems) == 0 {
		return 0
	}
	var text strings.Builder
	draft := &findingsText{textui.New(&text, commandWidth, false), t.findingList, t.o}
	draft.firstProblem()
	draft.otherResults()
	return strings.Count(text.String(), "\n")
}

func (t *findingsText) writer(v *diffView) *diffWriter {
	return &diffWriter{Printer: t.Printer, o: t.o, view: v, suffix: t.in(v)}
}

func (t *findingsText) block(block findingBlock) {
	for i, f := range block {
		label, text := t.headline(f)
		if label == textui.Incomplete && f != t.problems[0] && t.IsIncomplete() { // that label appears once
			label = t.prefix(f) + "Also:"
		}
		t.Headline(f.style(), label, text)
		if label, cause := block.cause(i); label != "" {
			t.cause(label, cause)
			t.Indent().Notes(f.detailsAndEvidence()...)
		}
	}
	t.writer(block[0].view).step(block[0].next)
}

func (t *findingsText) cause(label, text string) {
	if text != "" {
		t.Headline(textui.Bold, label, text)
	}
}

// printOutcomes writes environments without a problem. A single one also counts its proxies.
func (t *findingsText) printOutcomes(outcomes []*changeFinding) {
	for _, f := range outcomes {
		label, text := t.headline(f)
		if len(t.views) == 1 && !f.isNoDifference() && !f.omitsCounts {
			text = joinSentences(text, proxyCounts(f.view.Unaccepted()).sentences())
		}
		t.Headline(f.style(), label, text)
		if f == t.first() || t.o.All {
			t.cause(findingBlock{f}.cause(0))
		}
		if f == t.first() {
			t.writer(f.view).step(f.next)
		}
	}
}

// listedNotes omits the notes that another part of the report has.
func (t *findingsText) listedNotes() (notes, omitted []*changeFinding) {
	listsLint := !t.o.All && len(t.views) == 1 && matchesPart("finding")(t.views[0])
	hasSection := func(f *changeFinding) bool { return f.kind == lintNote && listsLint }
	notes, omitted = split(slices.DeleteFunc(slices.Clone(t.notes), hasSection), limit(t.o.All, visibleNotes))
	if len(t.problems) > 0 {
		notes = slices.DeleteFunc(notes, (*changeFinding).isGeneralWarning)
	}
	return notes, omitted
}

func (t *findingsText) printNotes() {
	notes, omitted := t.listedNotes()
	for _, f := range notes {
		t.note(f)
	}
	if len(omitted) > 0 {
		t.Item(textui.Plain, "-", omittedNotesText(omitted, diffTargets))
	}
}

func (t *findingsText) note(f *changeFinding) {
	if f.label == "" {
		t.Item(f.style(), "-", t.line(f))
	} else {
		t.Headline(f.style(), f.label, t.line(f))
	}
}

// proxies writes the rows of the first environment whose proxies differ, and one line for each other.
func (t *findingsText) proxies() {
	resized := t.resized()
	if len(resized) == 0 || t.o.All {
		return
	}
	first := t.writer(resized[0])
	if t.o.Type != "" {
		first.view = viewOf(OnlyType(first.view.Diff, t.o.Type))
	}
	if cause, isShared := first.view.only(nil).cause(); isShared {
		first.sharedCause = cause
	}
	if first.view.differenceIsVerdict() {
		first.proxies()
	} else {
		first.proxySummary()
	}
	if s := first.view.Summary; len(t.problems) > 0 && s.Changed > 0 && s.Added+s.Removed > 0 { // a headline has no counts
		t.Indent().Text("The total includes " + oneSidedCounts(s) + ".")
	}
	for i, v := range resized {
		if i > 0 {
			size := strings.TrimPrefix(v.sizeHeading(), "Proxy configuration: ")
			t.Indent().Text("In " + v.Environment + ": " + joinSentences(endSentence(size), proxyCounts(v.Diff).sentences()))
		}
		if budget := budgetText(v.Diff); budget != "" && !v.isBlockedByRequests() {
			t.Indent().Headline(textui.Info, "Budget:", strings.TrimSuffix(budget, ".")+t.in(v)+".")
		}
	}
}

func (t *findingsText) repairs() {
	t.writer(t.views[0]).patch(t.patch())
	fixes, omitted := split(t.missingImports(), limit(t.o.All, shownSidecarFixes))
	printSidecarFixes(t.Printer, fixes)
	printOmitted(t.Printer, len(omitted))
}

// examples explains the worst request of each finding whose headline cannot name all of them.
// A finding that only has other hosts than an earlier one needs none, if its headline names them.
func (t *findingsText) examples(problems []*changeFinding) {
	outcomes := func(f *changeFinding) []result.OutcomeReason {
		return distinct(mapped(f.requests, func(c *result.CallChange) result.OutcomeReason { return c.After.Reason }))
	}
	for i, f := range problems {
		isAlike := func(earlier *changeFinding) bool {
			hasRows := len(f.view.changedAccess(f.requests)) > 0
			failsAlike := earlier.sharesFault(f) && slices.Equal(outcomes(earlier), outcomes(f))
			return earlier.hasExamples && failsAlike && !hasRows
		}
		isExplained := len(f.subjects) <= namedHosts && slices.ContainsFunc(problems[:i], isAlike)
		if t.o.All || !f.hasExamples || isExplained {
			continue
		}
		w := t.writer(f.view.only(f.withoutShownRows(problems[:i])))
		for _, s := range w.view.sections() {
			p := t.Section(s.title + w.suffix)
			if len(s.calls) > 0 {
				w.example(p, s)
			}
			for _, g := range s.groups {
				w.accessRows(p, g)
			}
		}
	}
}

func matchesPart(condition string) func(*diffView) bool {
	return func(v *diffView) bool { return v.matchesCondition(condition) || v.differenceIsVerdict() }
}

// matchedParts writes the parts of --all whose conditions match, each for the first such environment.
func (t *findingsText) matchedParts() {
	for _, part := range []struct {
		applies func(*diffView) bool
		write   func(*diffWriter)
	}{
		{(*diffView).needsRemedy, (*diffWriter).growth},
		{func(v *diffView) bool { return v.matchesCondition("any") }, (*diffWriter).oneSidedProxies},
		{matchesPart("finding"), (*diffWriter).newFindings},
		{matchesPart("memory"), (*diffWriter).memory},
		{matchesPart("unsafe-order"), (*diffWriter).order},
		{(*diffView).differenceIsVerdict, (*diffWriter).push},
		{(*diffView).differenceIsVerdict, (*diffWriter).silent},
	} {
		if i := slices.IndexFunc(t.views, part.applies); i >= 0 && !t.o.All {
			part.write(t.writer(t.views[i]))
		}
	}
}

// pointToAll ends a report that omits details. It counts the unread inputs, because nothing else mentions them.
func (t *findingsText) pointToAll() {
	v := t.views[0]
	unread := v.unanalyzedInputs()
	if len(t.problems)+len(t.resized())+unread == 0 || t.o.All {
		return
	}
	text := "For all details, use --all."
	if unread > 0 {
		text = count(unread, "unchanged input was", "unchanged inputs were") + " not fully analyzed" + t.in(v) + ". " + text
	}
	t.Text(text)
}

// differenceIsVerdict reports a comparison without conditions, in which no request is in danger. Its proxy changes keep their details.
func (v *diffView) differenceIsVerdict() bool {
	hasCondition := slices.ContainsFunc(v.Gates, func(g result.Gate) bool { return g.Condition != "never" })
	return !hasCondition && !v.endangersRequests()
}
