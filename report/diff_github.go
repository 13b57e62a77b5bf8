package report

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// annotationsShown is how many annotations of each level GitHub shows of a step
// (docs.github.com: Workflow commands for GitHub Actions, limits of annotations).
const annotationsShown = 10

// DiffGitHub writes one workflow command for each changed object and each kind
// of change, worst first: GitHub shows them on the changed lines. What could not
// be read is an error, a loss a warning, a new finding of lint as bad as lint says, all else a notice. Those that GitHub
// would not show are counted in a last notice.
func DiffGitHub(out io.Writer, d *result.Diff, places Places) error {
	w := newAnnotations(out, d.Simulated)
	for _, e := range environmentsOf(d) {
		w.failedConditions(e.prefix, e.Reasons)
	}
	if text := notCheckedText(d); text != "" {
		w.add("notice", result.Source{}, "mesh-audit", text)
	}
	var notices []diffFinding
	results, lint := annotationsOf(d, places)
	for _, f := range results {
		if level := findingLevels[f.kind]; level != "" {
			w.add(level, f.source, f.title, f.lines...)
		} else {
			notices = append(notices, f)
		}
	}
	w.lint(lint, places)
	for _, f := range notices {
		w.add("notice", f.source, f.title, f.lines...)
	}
	return w.close()
}

// annotations writes workflow commands, as many of each level as GitHub shows.
type annotations struct {
	*errWriter
	left   map[string]int // by level
	hidden int
}

// newAnnotations starts with a notice of the simulated settings, if there are any.
func newAnnotations(out io.Writer, simulated []string) *annotations {
	left := map[string]int{"error": annotationsShown, "warning": annotationsShown, "notice": annotationsShown - 1}
	a := &annotations{errWriter: &errWriter{w: out}, left: left}
	if len(simulated) > 0 {
		a.add("notice", result.Source{}, "mesh-audit", simulatedText(simulated))
	}
	return a
}

func (a *annotations) add(level string, at result.Source, title string, lines ...string) {
	if a.left[level]--; a.left[level] < 0 {
		a.hidden++
		return
	}
	escaped := make([]string, len(lines))
	for i, line := range lines {
		escaped[i] = data(line)
	}
	a.linef("::%s %stitle=%s::%s", level, annotationPlace(at), property(title), strings.Join(escaped, "%0A"))
}

// failedConditions gives a failed check an error, unless a failure decides it, which has its own.
func (a *annotations) failedConditions(prefix string, reasons []result.DiffReason) {
	if slices.ContainsFunc(reasons, func(r result.DiffReason) bool { return r.Kind == result.ReasonFailure && r.Decides }) {
		return
	}
	for _, r := range reasons {
		if r.Kind == result.ReasonCondition {
			a.add("error", result.Source{}, prefix+"mesh-audit: --fail-on "+r.Condition, r.Text)
		}
	}
}

// close counts what GitHub would not show in a last notice.
func (a *annotations) close() error {
	if a.hidden > 0 {
		a.linef("::notice title=mesh-audit::%s: GitHub shows only %d annotations per severity. Use -o text or -o json to see all.",
			count(a.hidden, "more finding has no annotation", "more findings have no annotations"), annotationsShown)
	}
	return a.err
}

// Kinds of findings on proxies that only one side has, or that are on neither.
const (
	acceptedResult result.ChangeKind = "accepted"
	nothing        result.ChangeKind = "nothing compared"
	bareWorkload   result.ChangeKind = "bare"  // runs on without a proxy, as far as is known
	goneProxies    result.ChangeKind = "gone"  // all of a workload, which is gone or has another name
	fewerProxies   result.ChangeKind = "fewer" // others of the workload are left
	newProxies     result.ChangeKind = "new"
	assumedRoute   result.ChangeKind = "assumed route"
)

// findingLevels are the levels of annotations that are no notices.
var findingLevels = map[result.ChangeKind]string{
	unreadInput: "error", reviewWarning: "warning", nothing: "warning", unknownEffect: "warning", bareWorkload: "warning",
	callKind(result.CallFails): "error", callKind(result.CallUnjudged): "warning", callKind(result.CallUnreachable): "warning",
	notAnalyzed: "warning",
}

func annotationPlace(s result.Source) string {
	place := ""
	if s.File != "" {
		place = "file=" + property(s.File) + ","
	}
	if s.Line > 0 {
		place += fmt.Sprintf("line=%d,", s.Line)
	}
	return place
}

// data and property escape as GitHub's toolkit does (actions/toolkit
// packages/core/src/command.ts: escapeData, escapeProperty).
func data(s string) string {
	return strings.NewReplacer("%", "%25", "\r", "%0D", "\n", "%0A").Replace(Clean(s))
}

func property(s string) string {
	return strings.NewReplacer(":", "%3A", ",", "%2C").Replace(data(s))
}

// diffFinding is what one changed object does, of one kind of change.
type diffFinding struct {
	kind   result.ChangeKind
	source result.Source // zero: in no file
	title  string
	lines  []string
}

// findingTitles name the effect of a changed input.
var findingTitles = map[result.ChangeKind]string{
	callKind(result.CallFails):       "new failures",
	callKind(result.CallUnjudged):    "requests whose outcome cannot be predicted",
	callKind(result.CallPassedOn):    "new passthrough traffic",
	callKind(result.CallUncalled):    "potential failures with no known client",
	callKind(result.CallElsewhere):   "rerouted requests",
	callKind(result.CallWorks):       "requests that now succeed",
	callKind(result.CallUnreachable): "unreachable routes and dependencies",
	assumedRoute:                     toAssumedServices,
	unknownEffect:                    "unknown effect",
	bareWorkload:                     "workloads that lose their proxies",
	goneProxies:                      "removed proxies",
	fewerProxies:                     "fewer replicas",
	newProxies:                       "added proxies",
	result.Lost:                      "removed proxy configuration",
	result.Gained:                    "added proxy configuration",
	result.Moved:                     "moved proxy configuration",
	result.Changed:                   "modified proxy configuration",
	result.ResizedOnly:               "resized proxy configuration",
}

// Places turns the place of an object into the one that it is annotated at; the
// zero Source: at none. gone: the place is in the base, of an object that the
// head does not have. A nil Places leaves all as it is.
type Places func(place result.Source, gone bool) result.Source

func (p Places) of(s result.Source, gone bool) result.Source {
	if p == nil {
		return s
	}
	return p(s, gone)
}

// diffFindings are what could not be read, and what each changed object does, by
// kind of change and in the order of the report; a workload that runs on without a proxy
// comes before what others lose.
func diffFindings(d *result.Diff, places Places) []diffFinding {
	f := &findings{view: viewOf(d), places: places, index: map[annotationKey]int{}}
	f.reasons()
	f.repair()
	f.warnings()
	f.unknown()
	f.calls()
	bare := func(one *result.OneSided) bool {
		return one.Left == 0 && one.Accepted == nil && (one.WithoutProxy > 0 || d.NotJudged != "")
	}
	f.oneSided(bareWorkload, d.Gone, bare)
	for _, b := range f.view.blocks() {
		f.add(b.kind, b.causes, b.summary()+" on "+f.view.who(b.audience, b.inputs, diffSubjects))
	}
	f.oneSided(goneProxies, d.Gone, func(one *result.OneSided) bool { return one.Left == 0 && !bare(one) })
	f.oneSided(fewerProxies, d.Gone, func(one *result.OneSided) bool { return one.Left > 0 })
	f.oneSided(newProxies, d.New, func(*result.OneSided) bool { return true })
	return f.list
}

type annotationKey struct {
	kind  result.ChangeKind
	input string
}

type findings struct {
	view   *diffView
	places Places
	index  map[annotationKey]int
	list   []diffFinding
}

// add notes lines for each of the inputs; where none is known, for no place.
func (f *findings) add(kind result.ChangeKind, inputs []*result.Input, lines ...string) {
	if len(inputs) == 0 {
		inputs = []*result.Input{{}}
	}
	for _, in := range inputs {
		k := annotationKey{kind, in.ID}
		if i, ok := f.index[k]; ok {
			f.list[i].lines = append(f.list[i].lines, lines...)
			continue
		}
		f.index[k] = len(f.list)
		by := "(" + cleanName(in) + ")"
		if in.ID == "" {
			by = "(cause unknown)"
		}
		f.list = append(f.list, diffFinding{
			kind: kind, source: f.places.of(in.Ref().Source, in.Head.IsZero()), lines: lines,
			title: fmt.Sprintf("mesh-audit: %s %s", findingTitles[kind], by),
		})
	}
}

// calls notes the calls that end otherwise.
func (f *findings) calls() {
	for i := range f.view.Calls {
		c := &f.view.Calls[i]
		var inputs []*result.Input
		for _, id := range c.Causes {
			inputs = append(inputs, f.view.inputs[id])
		}
		if isUnreachable(c) && len(inputs) == 0 {
			inputs = []*result.Input{{ID: refText(c.Declaration.Object), Kind: result.InputObject, Head: c.Declaration.Object}}
		}
		switch it := (&item{[]*result.CallChange{c}}); {
		case c.Accepted != nil:
		case c.ToAssumedService && !c.Admitted():
			f.add(assumedRoute, inputs, requestText(&c.Call)+similarText(c)+": "+c.After.Text)
		case f.view.showsAsAccess(c):
			f.add(callKind(c.Fate), inputs, append(f.view.oneLine(c), noteLines(f.view.exampleNotes(it))...)...)
		default:
			f.add(callKind(c.Fate), inputs, requestText(&c.Call)+similarText(c)+"; "+strings.Join(noteLines(f.view.notes(it, namedClients)), "; "))
		}
	}
	for _, c := range f.view.accepted() {
		f.list = append(f.list, diffFinding{
			kind: acceptedResult, source: f.places.of(c.Source, false), title: "mesh-audit: accepted (" + c.Reason + ")", lines: c.results,
		})
	}
}

// callKind is the kind of finding that calls of a fate are.
func callKind(fate result.CallFate) result.ChangeKind { return "call " + result.ChangeKind(fate) }

// oneSided notes the proxies that only one side has, of which is holds.
func (f *findings) oneSided(kind result.ChangeKind, list []result.OneSided, is func(*result.OneSided) bool) {
	for i := range list {
		if is(&list[i]) {
			f.add(kind, f.view.inputsOf(&list[i]), oneSidedWho(&list[i]))
		}
	}
}

func cleanName(in *result.Input) string {
	if in.Kind == result.InputObject {
		return refName(in.Ref())
	}
	return in.Text
}
