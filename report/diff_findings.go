package report

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// How much of the list a report shows without --all.
const (
	visibleFindings   = 3
	visibleRepeats    = 3 // of one fault, as in several overlays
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

// severity orders the problems of all environments, the worst first.
type severity int

const (
	knownOutage  severity = iota // requests fail that have a known client, or that come from outside the cluster
	otherFailure                 // other requests fail, or Envoy rejects the configuration
	matchedCondition
	unknownResult
)

// changeFinding is one thing that a change does. It is merged and sorted on its data, never on its wording.
// A note's text must follow from its topic and subjects. Its files and figures are separate from that text.
type changeFinding struct {
	kind     findingKind
	label    string // of a headline
	severity severity
	decides  bool // the result of its environment

	requests []*result.CallChange // the worst first; they have the known clients
	causes   []result.Ref         // the edited resources
	blockers []result.Ref         // the resources that make the worst request fail
	topic    string               // the other data on which the wording depends, such as a condition or a message of the analysis

	subjects      []string // the hosts or files that a report names if it only counts the finding
	knownSubjects []string // those of them with a known client or a route from outside

	isAlert      bool // it gives a passing check the label WARNING
	hasExamples  bool // its headline cannot name every request
	statesEdit   bool // its headline has a note, so it needs no cause
	omitsCounts  bool // of the proxies, in its headline
	lacksClients bool // nothing shows that its requests are sent
	isAcceptable bool // the author probably has nothing to correct

	isOfRepository bool // a note that concerns no environment

	// What a problem covers, and the notes therefore omit.
	lint              []*result.Finding
	statesGrowth      bool
	statesLostProxies bool

	environments []string
	view         *diffView // of the first environment

	word func(*diffView) wording // nil for a note
	wording
}

// wording is what a report prints of a finding. Only the variants can have pod counts or sizes.
type wording struct {
	text       string
	variants   []variant     // continue the text
	remarks    []string      // sentences that follow the headline
	causeTexts []string      // describe the edits
	places     []string      // of a note
	details    []textui.Note // about the blockers
	evidence   textui.Note   // who sends the worst request; can be empty
	next       nextStep
}

// variant is the part of a finding that can differ between environments, such as a size or a public host.
type variant struct{ environment, text string }

// findingList has the findings of all environments. Text, Markdown and the page print it.
type findingList struct {
	views     []*diffView // the worst first
	problems  []*changeFinding
	outcomes  []*changeFinding // of the environments without a problem
	notes     []*changeFinding
	differing []string // the environments that have any difference
	simulated []string // see result.Diff
}

// listFindings is the only place that merges environments. If namesAllCauses is set, no list of causes is shortened.
func listFindings(d *result.Diff, namesAllCauses bool) *findingList {
	l := &findingList{simulated: d.Simulated}
	var all []*changeFinding
	environments := environmentsOf(d)
	for _, e := range environments {
		v := viewOf(e.Diff)
		v.named = limit(namesAllCauses, namedClients)
		l.views = append(l.views, v)
		problems := v.problems()
		notes := v.reviewNotes(problems)
		if len(problems) == 0 {
			problems = append(problems, v.outcome(notes, len(environments) == 1))
		}
		if !problems[0].isNoDifference() || slices.ContainsFunc(notes, func(f *changeFinding) bool { return !f.isOfRepository }) {
			l.differing = append(l.differing, v.Environment)
		}
		for _, f := range slices.Concat(problems, notes) {
			f.environments = []string{v.Environment}
			f.view = v
			all = append(all, f)
		}
	}
	merged := mergeFindings(all)
	slices.SortStableFunc(merged, compareFindings)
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
	l.outcomes = matchingFirst(l.outcomes, func(f *changeFinding) bool { return f.label == warningLabel })
	l.outcomes = matchingFirst(l.outcomes, func(f *changeFinding) bool { return !f.isNoDifference() })
	l.completeOutcomes()
	first := l.first()
	if v := l.views[0]; len(l.views) == 1 && len(l.problems) > 0 && len(l.resized()) == 0 && !v.endangersRequests() {
		first.remarks = append(first.remarks, proxyCounts(v.Unaccepted()).sentences()) // nothing else says that no proxy differs
	}
	if d.Filter != "" {
		first.remarks = append(first.remarks, filterStatements(d.Filter).sentences())
	}
	first.remarks = append(first.remarks, notCheckedText(d))
	return l
}

// compareFindings ignores the environments.
func compareFindings(x, y *changeFinding) int {
	order := func(f *changeFinding) int {
		if f.decides {
			return 0
		}
		return 1
	}
	return cmp.Or(cmp.Compare(x.kind, y.kind), cmp.Compare(order(x), order(y)), cmp.Compare(x.severity, y.severity))
}

// first returns the finding that has the report's headline.
func (l *findingList) first() *changeFinding { return slices.Concat(l.problems, l.outcomes)[0] }

// visibleProblems selects the problems of the first faults, and at most repeats for each of them.
func (l *findingList) visibleProblems(faults, repeats int) (visible, omitted []*changeFinding) {
	var groups [][]*changeFinding
	for _, f := range l.problems {
		i := slices.IndexFunc(groups, func(group []*changeFinding) bool { return group[0].sharesFault(f) })
		switch {
		case i < 0 && len(groups) < faults:
			groups = append(groups, []*changeFinding{f})
		case i >= 0 && len(groups[i]) < repeats:
			groups[i] = append(groups[i], f)
		default:
			omitted = append(omitted, f)
		}
	}
	return slices.Concat(groups...), omitted
}

// sharesFault reports whether two problems count as one, like those of an edit in a base that each overlay renames.
func (f *changeFinding) sharesFault(other *changeFinding) bool {
	if f.severity != other.severity || f.label != other.label {
		return false
	}
	if f.lacksClients && other.lacksClients {
		return true
	}
	isElsewhere := !slices.ContainsFunc(f.environments, func(name string) bool { return slices.Contains(other.environments, name) })
	isSameEdit := func(x, y result.Ref) bool {
		isInSameFile := x.Source == y.Source && x.Source.File != ""
		return withoutSource(x) == withoutSource(y) || x.Kind == y.Kind && isInSameFile
	}
	isSameBlocker := func(x, y result.Ref) bool { return x.Kind == y.Kind && (x.Name == y.Name || x.Source == y.Source) }
	return isElsewhere && len(f.causes) > 0 &&
		correspond(f.causes, other.causes, isSameEdit) && correspond(f.blockers, other.blockers, isSameBlocker)
}

// correspond reports whether each resource of both lists has a counterpart in the other.
func correspond(x, y []result.Ref, isSame func(x, y result.Ref) bool) bool {
	covers := func(list, others []result.Ref) bool {
		return !slices.ContainsFunc(others, func(other result.Ref) bool {
			return !slices.ContainsFunc(list, func(own result.Ref) bool { return isSame(own, other) })
		})
	}
	return covers(x, y) && covers(y, x)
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
