package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// How much of the list a report shows without --all.
const (
	visibleFindings   = 3
	visibleNotes      = 5
	namedEnvironments = 4
)

// findingKind orders the findings of a change.
type findingKind int

// The first two kinds have a headline. The others are notes of one line.
const (
	problemFinding findingKind = iota // something fails, matches a condition or is unknown
	outcomeFinding                    // the result of an environment without a problem
	accessNote
	exposureNote
	warningNote
	rolloutNote // large growth, revision moves and restarts
	lintNote
	reroutingNote
	newRouteNote
	editNote
	unusedNote
	acceptedNote
	limitationNote
	assumptionNote // a comment omits it without --all
)

// changeFinding is one thing that a change does. Only its variants can have pod counts or sizes,
// so the findings of several environments merge if their other texts are equal.
type changeFinding struct {
	kind     findingKind
	style    textui.Style
	label    string // of a headline
	text     string
	variants []variant     // continue the text
	causes   []string      // the edits; for a note, only their locations
	details  []textui.Note // the resources that decide the result
	evidence textui.Note   // who sends the worst request; can be empty
	next     nextStep
	subjects []string // the hosts or files that a report names if it only counts the finding
	identity string   // separates findings whose texts are equal

	decides     bool // the result of its environment
	isAlert     bool // it gives a passing check the label WARNING
	hasExamples bool // its headline cannot name every request
	statesEdit  bool // its headline has a note, so it needs no cause

	// What a problem covers, and the notes therefore omit.
	lint              []*result.Finding
	statesGrowth      bool
	statesLostProxies bool

	environments []string
	view         *diffView // of the first environment, with only the requests of this finding
}

// variant is the part of a finding that can differ between environments, such as a size or a public host.
type variant struct{ environment, text string }

// sentence returns the text with the variants, without a final period.
func (f *changeFinding) sentence() string {
	groups := groupBy(f.variants, func(v variant) string { return v.text })
	names := func(variants []variant) string {
		return environmentsText(mapped(variants, func(v variant) string { return v.environment }))
	}
	if len(groups) <= 1 {
		return f.text + cmp.Or(f.variants...).text
	}
	if f.text != "" {
		return f.text + joinEnvironments(mapped(groups, func(same []variant) string { return same[0].text + " in " + names(same) }))
	}
	// The variants are whole sentences. Only an exceeded limit is worth one for each environment.
	shown, rest := split(groups, 1)
	if f.kind == problemFinding {
		shown, rest = split(groups, namedEnvironments)
	}
	sentences := mapped(shown, func(same []variant) string { return "In " + names(same) + ", " + lowerFirst(same[0].text) })
	if len(rest) > 0 {
		sentences = append(sentences, "This also applies to "+names(slices.Concat(rest...))+", with other figures")
	}
	if f.kind == problemFinding { // it follows a label
		return lowerFirst(strings.Join(sentences, ". "))
	}
	return strings.Join(sentences, ". ")
}

// joinEnvironments joins one phrase for each environment, and counts those that a long list omits.
func joinEnvironments(phrases []string) string {
	if rest := len(phrases) - namedEnvironments; rest > 0 {
		phrases = append(slices.Clone(phrases[:namedEnvironments]), count(rest, "more environment", "more environments"))
	}
	last := len(phrases) - 1
	if last <= 0 {
		return strings.Join(phrases, "")
	}
	return strings.Join(phrases[:last], ", ") + ", and " + phrases[last]
}

// environmentsText lists environments in a sentence.
func environmentsText(names []string) string {
	if len(names) == 2 {
		return names[0] + " and " + names[1]
	}
	return listText(names, namedEnvironments)
}

// detailsAndEvidence omits the evidence if an example has it.
func (f *changeFinding) detailsAndEvidence() []textui.Note {
	if f.hasExamples {
		return f.details
	}
	return append(slices.Clone(f.details), f.evidence)
}

func (f *changeFinding) key() string {
	subjects := f.subjects
	if f.kind == exposureNote || f.kind == warningNote && f.label != "" { // their hosts and files can differ between environments
		subjects = nil
	}
	return fmt.Sprintf("%d %q", f.kind, []string{f.label, f.text, withoutLocations(f.identity), strings.Join(subjects, ",")})
}

// findingList has the findings of all environments. Text, Markdown and the page print it.
type findingList struct {
	views     []*diffView // the worst first
	problems  []*changeFinding
	outcomes  []*changeFinding
	notes     []*changeFinding
	differing []string // the environments that have any difference
}

// listFindings is the only place that merges environments.
func listFindings(d *result.Diff) *findingList {
	l := &findingList{}
	var all []*changeFinding
	environments := environmentsOf(d)
	for _, e := range environments {
		v := viewOf(e.Diff)
		l.views = append(l.views, v)
		problems := v.problems()
		notes := v.reviewNotes(problems)
		if len(problems) == 0 {
			problems = append(problems, v.outcome(notes, len(environments) == 1))
		}
		if !problems[0].isNoDifference() || len(notes) > 0 {
			l.differing = append(l.differing, v.Environment)
		}
		for _, f := range slices.Concat(problems, notes) {
			all = append(all, v.placed(f))
		}
	}
	merged := mapped(groupBy(all, (*changeFinding).key), mergeFindings)
	merged = matchingFirst(merged, func(f *changeFinding) bool { return f.decides })
	slices.SortStableFunc(merged, func(x, y *changeFinding) int { return cmp.Compare(x.kind, y.kind) })
	for _, f := range merged {
		switch f.kind {
		case problemFinding:
			l.problems = append(l.problems, f)
		case outcomeFinding:
			l.outcomes = append(l.outcomes, f)
		default:
			l.notes = append(l.notes, f)
		}
	}
	l.outcomes = matchingFirst(l.outcomes, func(f *changeFinding) bool { return !f.isNoDifference() })
	l.completeOutcomes()
	first := slices.Concat(l.problems, l.outcomes)[0]
	first.text = endSentence(first.sentence())
	if v := l.views[0]; len(l.views) == 1 && len(l.problems) > 0 && len(l.resized()) == 0 && !v.endangersRequests() {
		first.text = joinSentences(first.text, proxyCounts(v.Unaccepted()).sentences()) // nothing else says that no proxy differs
	}
	first.text += scopeText(d)
	first.variants = nil
	return l
}

// placed assigns a finding to the view's environment.
func (v *diffView) placed(f *changeFinding) *changeFinding {
	f.environments = []string{v.Environment}
	f.view = cmp.Or(f.view, v)
	f.text = v.withoutInventedAddresses(f.text)
	f.causes = mapped(slices.DeleteFunc(f.causes, func(cause string) bool { return cause == "" }), v.withoutInventedAddresses)
	for i := range f.details {
		f.details[i].Text = v.withoutInventedAddresses(f.details[i].Text)
	}
	for i := range f.variants {
		f.variants[i] = variant{v.Environment, v.withoutInventedAddresses(f.variants[i].text)}
	}
	return f
}

func mergeFindings(same []*changeFinding) *changeFinding {
	merged := same[0]
	for _, f := range same[1:] {
		merged.environments = append(merged.environments, f.environments...)
		merged.variants = append(merged.variants, f.variants...)
		merged.causes = append(merged.causes, f.causes...)
		merged.subjects = distinct(slices.Concat(merged.subjects, f.subjects))
		merged.decides = merged.decides || f.decides
	}
	merged.environments = distinct(merged.environments)
	merged.causes = withJoinedLocations(distinct(merged.causes))
	merged.next.text = withJoinedLocations(mapped(same, func(f *changeFinding) string { return f.next.text }))[0]
	var details []string
	for _, f := range same {
		details = append(details, mapped(f.details, func(note textui.Note) string { return note.Text })...)
	}
	for i, note := range merged.details {
		merged.details[i].Text = withJoinedLocations(append([]string{note.Text}, details...))[0]
	}
	return merged
}

// scopeText says what the command did not check. It ends the first headline.
func scopeText(d *result.Diff) string {
	if d.Filter == "" {
		return notCheckedText(d)
	}
	return " " + filterStatements(d.Filter).sentences() + notCheckedText(d)
}

// prefix names the environments of a headline, unless the report has only one.
func (l *findingList) prefix(f *changeFinding) string {
	if len(l.views) == 1 {
		return ""
	}
	return listText(f.environments, namedEnvironments) + ": "
}

// headline returns the label with its environments, and the sentences that follow it.
func (l *findingList) headline(f *changeFinding) (label, text string) {
	text = endSentence(f.sentence())
	if !strings.HasSuffix(f.label, ":") {
		text = upperFirst(text)
	}
	return strings.TrimSpace(l.prefix(f) + f.label), strings.TrimPrefix(strings.TrimPrefix(text, "."), " ")
}

// line returns a note. It names the environments unless the note applies to all that differ.
func (l *findingList) line(f *changeFinding) string {
	text := f.sentence()
	switch places := listText(f.causes, namedClients); {
	case places == "":
	case f.label != "":
		text = places + ": " + text
	default:
		text += " (" + places + ")"
	}
	if len(f.environments) < len(l.differing) {
		return l.prefix(f) + endSentence(text)
	}
	return endSentence(text)
}

// findingBlock has the findings with one next step, which a report prints once, after the last of them.
type findingBlock []*changeFinding

func blocksOf(findings []*changeFinding) []findingBlock {
	sameStep := groupBy(findings, func(f *changeFinding) nextStep { return f.next })
	return mapped(sameStep, func(same []*changeFinding) findingBlock { return same })
}

// cause returns the label and the text of a finding's cause. The text is empty if the next finding of the block has the same.
func (b findingBlock) cause(i int) (label, text string) {
	f := b[i]
	if i+1 < len(b) && slices.Equal(f.causes, b[i+1].causes) && slices.Equal(f.details, b[i+1].details) {
		return "", ""
	}
	text = strings.Join(f.causes[:min(len(f.causes), namedClients)], "; ")
	if rest := len(f.causes) - namedClients; rest > 0 {
		text += "; and " + withCommas(rest) + " more"
	}
	if f.view.isPart && slices.ContainsFunc(f.view.ranked, func(c *result.CallChange) bool { return c.Unconfirmed }) {
		return "Possible causes:", text
	}
	return "Cause:", text
}

// omittedProblemsText counts the problems that a report does not describe. It is empty if there are none.
func (l *findingList) omittedProblemsText(omitted []*changeFinding) string {
	if len(omitted) == 0 {
		return ""
	}
	var texts []string
	for _, alike := range groupBy(omitted, func(f *changeFinding) string { return f.label }) {
		var environments []string
		for _, f := range alike {
			environments = append(environments, f.environments...)
		}
		text := strings.TrimSuffix(alike[0].label, ":")
		if len(l.views) > 1 {
			text += " in " + environmentsText(distinct(environments))
		}
		texts = append(texts, text+subjectsText(alike))
	}
	return count(len(omitted), "more finding", "more findings") + ", listed by --all: " + strings.Join(texts, "; ") + "."
}

// omittedNotesText counts the notes that a report does not show, and names the subjects of opened access and warnings.
func omittedNotesText(omitted []*changeFinding) string {
	if len(omitted) == 0 {
		return ""
	}
	topics := map[findingKind]string{
		accessNote: "opened access", exposureNote: "routes from outside the cluster", warningNote: "warnings", rolloutNote: "rollout effects",
		lintNote: "lint findings", reroutingNote: "rerouted requests", newRouteNote: "new routes", editNote: "other edits",
		unusedNote: "failures without a known client", acceptedNote: "accepted results", limitationNote: "limitations",
		assumptionNote: "assumptions",
	}
	texts := mapped(groupBy(omitted, func(f *changeFinding) findingKind { return f.kind }), func(alike []*changeFinding) string {
		if alike[0].kind > lintNote {
			return topics[alike[0].kind]
		}
		return topics[alike[0].kind] + subjectsText(alike)
	})
	return withCommas(len(omitted)) + " more, listed by --all: " + strings.Join(texts, "; ") + "."
}

func subjectsText(findings []*changeFinding) string {
	var subjects []string
	for _, f := range findings {
		subjects = append(subjects, f.subjects...)
		if len(f.subjects) == 0 {
			subjects = append(subjects, f.causes...)
		}
	}
	if len(subjects) == 0 {
		return ""
	}
	return " (" + listText(distinct(subjects), diffTargets) + ")"
}

// split returns at most n items, and the rest.
func split[T any](items []T, n int) (first, rest []T) {
	n = min(n, len(items))
	return items[:n], items[n:]
}

// patch returns the patch of all environments, and the command that applies it. Both can be empty.
func (l *findingList) patch() (patch, command string) {
	for _, v := range l.views {
		if v.Patch != "" {
			return v.Patch, v.PatchCommand
		}
	}
	return "", ""
}

// missingImports returns the fixes of Sidecars that no repair has.
func (l *findingList) missingImports() []sidecarFix {
	var fixes []sidecarFix
	for _, v := range l.views {
		fixes = append(fixes, v.sidecarFixes()...)
	}
	equal := groupBy(fixes, func(fix sidecarFix) string { return fmt.Sprint(fix.title(), fix.notes()) })
	return mapped(equal, func(same []sidecarFix) sidecarFix { return same[0] })
}

// acceptOffer is the command that accepts the results of some environments.
type acceptOffer struct {
	nextStep
	isLikely bool // a comment does not fold it
}

// acceptOffers normally returns at most one offer, because the command checks all environments. Its premise names those that it covers.
func (l *findingList) acceptOffers() (offers []acceptOffer) {
	steps := map[*diffView]nextStep{}
	for _, v := range l.views {
		steps[v] = v.nextStep()
	}
	views := slices.DeleteFunc(slices.Clone(l.views), func(v *diffView) bool { return steps[v].command == "" })
	for _, same := range groupBy(views, func(v *diffView) string { return steps[v].command }) {
		offer := acceptOffer{steps[same[0]], slices.ContainsFunc(same, (*diffView).isAcceptingLikely)}
		if len(l.views) > 1 {
			offer.accept += " in " + environmentsText(mapped(same, func(v *diffView) string { return v.Environment }))
		}
		offers = append(offers, offer)
	}
	return offers
}

// isAcceptingLikely reports whether the author probably has nothing to correct.
func (v *diffView) isAcceptingLikely() bool {
	lacksClients := v.hostsOf(effect.IsLost) > 0 && (hasNoKnownClient(v.worstFirst(effect.IsLost)) || v.hostsOf(isKnownLoss) == 0)
	return lacksClients || v.Result == result.GateIncomplete || v.exceedsLimit()
}
