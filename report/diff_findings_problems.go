package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/results/reason"
)

const (
	breakingLabel = "BREAKING:"
	failedLabel   = "FAILED:"
	passedLabel   = "PASSED:"
	afterLabel    = "after" // of a detail that has the new outcome
)

// problems returns the findings of one environment that have a headline and a next step, the worst first.
func (v *diffView) problems() (list []*changeFinding) {
	lead := v.headlineReason()
	requests := v.requestProblems()
	hasMessages := false
	for _, r := range matchingFirst(v.reasons, func(r result.DiffReason) bool { return r == lead }) {
		switch {
		case r.Kind == result.ReasonFailure:
			list = append(list, takeLabeled(&requests, breakingLabel)...)
			list = append(list, v.rejectionProblems()...)
		case r.Kind == result.ReasonCondition:
			list = append(list, v.conditionProblems(r, &requests, list)...)
		case r.Kind == result.ReasonDifference, !r.Decides && r != lead: // see outcome and limitationNotes
		case hasMessage(r) && !hasMessages:
			list = append(list, v.messageProblems(r)...)
			hasMessages = true
		case !hasMessage(r):
			list = append(list, v.unknownProblem(r))
		}
	}
	list = append(list, requests...)
	for _, f := range list {
		switch {
		case v.Result == result.GatePassed:
			f.label = warningLabel
			f.decides = false
		case v.Result == result.GateIncomplete && f.severity != unknownResult:
			f.decides = false
		}
	}
	slices.SortStableFunc(list, compareFindings)
	for i, f := range list {
		v.completeProblem(f, i == 0)
	}
	return list
}

// completeProblem adds what depends on a problem's position. The first of an environment has the label of its result.
func (v *diffView) completeProblem(f *changeFinding, isFirst bool) {
	if isFirst {
		f.label = cmp.Or(v.resultLabel(), f.label)
	}
	word := f.word
	f.word = func(v *diffView) wording {
		w := word(v)
		if f.label == passedLabel {
			w.text = "no --fail-on condition matches. " + upperFirst(w.text)
		}
		w.next = v.completeStep(w.next, f, isFirst)
		return w
	}
}

// resultLabel is empty if a failure or a condition decides, because their findings have their own labels.
// A report from the Go library has no result.
func (v *diffView) resultLabel() string {
	first := v.firstReason()
	hasReasons := len(v.reasons) > 0
	switch {
	case first.Kind == result.ReasonNoProxies:
		return "NOTHING COMPARED:"
	case v.Result == result.GateIncomplete, v.Result == "" && hasReasons && reason.IsUnknown(first):
		return textui.Incomplete
	case v.Result == result.GatePassed && hasReasons:
		return passedLabel
	case first.Kind == result.ReasonFailure, first.Kind == result.ReasonCondition:
		return ""
	}
	return warningLabel
}

// completeStep adds what applies to every step of an environment.
func (v *diffView) completeStep(step nextStep, f *changeFinding, isFirst bool) nextStep {
	step.accept = ""
	step.exitCodeHint = ""
	if isFirst && v.Result != "" {
		step.exitCodeHint = v.stepFor(cmp.Or(v.reasonsWith(isDeciding)...)).exitCodeHint
	}
	if isFirst {
		step = v.withGuessedNamespace(v.withSaveAgain(step), f)
	}
	step = v.withRepair(step, f)
	step.text = effect.WithInputAdvice(step.text, v.InputSelection)
	return step
}

func takeLabeled(findings *[]*changeFinding, label string) (taken []*changeFinding) {
	for _, f := range *findings {
		if f.label == label {
			taken = append(taken, f)
		}
	}
	*findings = slices.DeleteFunc(*findings, func(f *changeFinding) bool { return f.label == label })
	return taken
}

// rejectionProblems reports the settings that Envoy rejects. Only lint findings name them.
func (v *diffView) rejectionProblems() []*changeFinding {
	if v.Unaccepted().Proven().Summary.Rejected == 0 {
		return nil
	}
	f := &changeFinding{label: breakingLabel, severity: otherFailure, decides: true, causes: v.sharedCauseRefs()}
	if i := slices.IndexFunc(v.Findings.New, func(f result.Finding) bool { return f.Rule == ruleOfRejections }); i >= 0 {
		f.explainWith(&v.Findings.New[i])
	}
	f.word = func(v *diffView) wording {
		w := v.causeWording(f)
		if len(f.lint) > 0 {
			w.details = slices.Insert(w.details, 0, textui.Note{Label: detailLabel, Text: f.lint[0].Message})
		}
		w.text = rejectionText
		w.next.text = correctRejected
		return w
	}
	return []*changeFinding{f}
}

// sharedCauseRefs has at most one resource, whose edit causes every change.
func (v *diffView) sharedCauseRefs() []result.Ref {
	if in := v.sharedCause(); in != nil {
		return []result.Ref{in.Ref()}
	}
	return nil
}

// sharedCauseText has at most one text, for the edit that causes every change.
func (v *diffView) sharedCauseText() []string {
	if in := v.sharedCause(); in != nil {
		return []string{v.only(nil).editsText([]string{in.ID}, "")}
	}
	return nil
}

// explainWith makes a lint finding the cause of a problem.
func (f *changeFinding) explainWith(lint *result.Finding) {
	f.causes = []result.Ref{lint.Object}
	f.subjects = []string{refName(lint.Object)}
	f.lint = append(f.lint, lint)
	f.topic += fmt.Sprint(lint.Rule, lint.Field, lint.Message, lint.Cause)
}

// causeWording describes the lint finding of a problem without requests or, if it has none, the edit that causes every change.
func (v *diffView) causeWording(f *changeFinding) wording {
	if len(f.lint) == 0 {
		return wording{causeTexts: v.sharedCauseText()}
	}
	lint := f.lint[0]
	w := wording{causeTexts: []string{strings.TrimSpace(v.refText(lint.Object) + " " + lint.Field)}}
	if lint.Cause != "" {
		w.details = []textui.Note{{Label: detailLabel, Text: lint.Cause}}
	}
	return w
}

// conditionProblems describes a matching condition, unless the earlier findings do. It removes the requests that it uses.
func (v *diffView) conditionProblems(r result.DiffReason, requests *[]*changeFinding, earlier []*changeFinding) []*changeFinding {
	switch r.Condition {
	case "lost":
		if v.reasons.Has(result.ReasonFailure) {
			return nil
		}
		if losses := v.lossProblems(); len(losses) > 0 {
			return losses
		}
	case unreachableCondition:
		list := takeLabeled(requests, failedLabel)
		list = append(list, v.mistakeProblems(slices.Concat(earlier, list))...)
		if len(list)+len(earlier) > 0 {
			return list
		}
	}
	return []*changeFinding{v.conditionProblem(r, slices.ContainsFunc(earlier, func(f *changeFinding) bool { return f.statesGrowth }))}
}

// conditionProblem describes a condition by its figures, which stay with their environment.
func (v *diffView) conditionProblem(r result.DiffReason, isGrowthStated bool) *changeFinding {
	gate := result.Gate{Condition: r.Condition, Reason: r.Text}
	if i := slices.IndexFunc(v.Gates, func(g result.Gate) bool { return g.Condition == r.Condition }); i >= 0 {
		gate = v.Gates[i]
	}
	f := &changeFinding{
		label: failedLabel, severity: matchedCondition, decides: true, topic: r.Condition, causes: v.sharedCauseRefs(),
		subjects: []string{"--fail-on " + r.Condition},
	}
	figures := " (" + strings.TrimSuffix(gate.Reason, ".") + ")"
	var text, sentence string
	switch {
	case limitsSize(gate):
		f.isAcceptable = true
		f.statesGrowth = v.LargeGrowth != nil && !isGrowthStated
		sentence = v.sizeGateText(&gate, f.statesGrowth)
		if main, _ := v.budgetCauses(); len(main) > 0 && v.proven.ofSize.Has(main[0]) {
			f.subjects[0] += " because of " + causeNames(v.inputsByID(main), 1)
		}
	case strings.HasPrefix(r.Condition, "memory>"):
		f.isAcceptable = true
		sentence = "proxy memory grows by more than --fail-on " + r.Condition + " allows" + figures
	case r.Condition == "finding" && len(v.Findings.New) > 0:
		text = newFindingText(&v.Findings.New[0], len(v.Findings.New)-1) // the first is the most severe
		f.topic += withCommas(len(v.Findings.New))
		f.explainWith(&v.Findings.New[0])
	default:
		sentence = "the change matches --fail-on " + r.Condition + figures
	}
	f.word = func(v *diffView) wording {
		w := v.causeWording(f)
		w.text = text
		if sentence != "" {
			w.variants = []variant{{text: sentence}}
		}
		w.next = v.conditionStep(r.Condition)
		return w
	}
	return f
}

// lossProblems describes what matches --fail-on lost although no request fails.
func (v *diffView) lossProblems() (list []*changeFinding) {
	isLost := func(c *result.CallChange) bool { return c.Fate == result.CallPassedOn && effect.IsLost(c) }
	for _, calls := range groupBy(v.worstFirst(isLost), causeIDs) {
		f := v.requestProblem(failedLabel, calls)
		f.word = func(v *diffView) wording {
			part := v.only(calls)
			w := part.requestWording(part.passthroughText(calls))
			w.details = append(w.details, textui.Note{Label: afterLabel, Text: calls[0].After.Text})
			w.next = part.lostStep()
			return w
		}
		list = append(list, f)
	}
	if text := v.withoutProxyText(); text != "" {
		list = append(list, v.lostProxiesProblem(text))
	}
	return list
}

func (v *diffView) lostProxiesProblem(text string) *changeFinding {
	f := &changeFinding{
		label: failedLabel, severity: matchedCondition, decides: true, causes: v.sharedCauseRefs(), statesLostProxies: true,
		topic: topicOf(v.Unaccepted().Summary.WithoutProxy, v.workloadsWithoutProxy()),
	}
	var ids []string
	for _, gone := range v.Gone {
		if gone.WithoutProxy > 0 && gone.Accepted == nil {
			ids = append(ids, gone.Inputs...)
		}
	}
	ids = distinct(ids)
	if len(ids) > 0 {
		f.causes = refsOf(v.inputsByID(ids))
	}
	f.word = func(v *diffView) wording {
		w := wording{text: text, causeTexts: v.sharedCauseText(), next: v.only(nil).lostStep()}
		if len(ids) > 0 {
			w.causeTexts = []string{v.only(nil).editsText(ids, " or ")}
		}
		return w
	}
	return f
}

// mistakeProblems describes the lint findings that match --fail-on unreachable, unless a failing request already shows them.
func (v *diffView) mistakeProblems(earlier []*changeFinding) (list []*changeFinding) {
	for i := range v.Findings.New {
		lint := &v.Findings.New[i]
		if !lint.Mistake || v.isStatedBy(earlier, lint) {
			continue
		}
		f := &changeFinding{label: failedLabel, severity: matchedCondition, decides: true}
		f.explainWith(lint)
		f.word = func(v *diffView) wording {
			w := v.causeWording(f)
			w.text = newFindingText(lint, 0)
			w.next.text = v.lintStep([]result.Finding{*lint})
			if len(lint.Fix) > 0 && !isImport(lint.Fix[0]) { // see missingImports
				fix := fixNote(&lint.Fix[0], lint.Object)
				w.next.text += " To fix it, " + lowerFirst(fix.Text)
				w.next.manifests = fix.Code
			}
			return w
		}
		list = append(list, f)
	}
	return list
}
