package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/results/reason"
)

const (
	breakingLabel = "BREAKING:"
	failedLabel   = "FAILED:"
	afterLabel    = "after" // of a detail that has the new outcome
)

// problems returns the findings of one environment that have a headline and a next step, in the order of the reasons.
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
	for i, f := range list {
		if v.Result == result.GatePassed {
			f.label = warningLabel
			f.decides = false
		}
		if i == 0 {
			v.lead(f)
		}
		f.style = textui.Warning
		if f.label == breakingLabel || f.label == failedLabel {
			f.style = textui.Error
		}
		v.completeStep(f, i == 0)
	}
	return list
}

// lead gives an environment's first finding the label of its result.
func (v *diffView) lead(f *changeFinding) {
	verdict := labelOf(v, effects{reasons: statements{f.text}})
	f.label = verdict.label
	if v.Result == result.GatePassed && len(verdict.statements) > 0 {
		f.text = verdict.statements[0] + ". " + upperFirst(f.text)
	}
}

// completeStep adds what applies to every step of an environment.
func (v *diffView) completeStep(f *changeFinding, isFirst bool) {
	step := nextStep{why: f.next.why, text: f.next.text, remedy: f.next.remedy, manifests: f.next.manifests}
	if isFirst {
		step.exitCodeHint = v.generalStep().exitCodeHint
		step = v.withGuessedNamespace(v.withSaveAgain(step))
	}
	isRepaired := len(v.Repair) > 0 && f.label != textui.Incomplete
	if isRepaired {
		// Without a patch, the notes about a repair can name a release, so they do not separate findings.
		unexplained := *v
		unexplained.Diff = new(*v.Diff)
		unexplained.RepairNotes = nil
		f.identity += unexplained.withRepair(step).text
	} else {
		f.identity += step.text
	}
	if isRepaired || isFirst && len(v.Repair) == 0 {
		step = v.withRepair(step)
	}
	step.text = effect.WithInputAdvice(step.text, v.InputSelection)
	f.next = step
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
	f := &changeFinding{label: breakingLabel, text: rejectionText, decides: true, next: nextStep{text: correctRejected}}
	f.causes = v.sharedCauseText()
	if i := slices.IndexFunc(v.Findings.New, func(f result.Finding) bool { return f.Rule == ruleOfRejections }); i >= 0 {
		f.explainWith(&v.Findings.New[i])
		f.details = slices.Insert(f.details, 0, textui.Note{Label: detailLabel, Text: v.Findings.New[i].Message})
	}
	return []*changeFinding{f}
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
	f.causes = []string{strings.TrimSpace(refText(lint.Object) + " " + lint.Field)}
	f.subjects = []string{refName(lint.Object)}
	f.lint = append(f.lint, lint)
	if lint.Cause != "" {
		f.details = []textui.Note{{Label: detailLabel, Text: lint.Cause}}
	}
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
	f := &changeFinding{label: failedLabel, decides: true, next: v.conditionStep(r.Condition), subjects: []string{"--fail-on " + r.Condition}}
	f.causes = v.sharedCauseText()
	f.identity = fmt.Sprint(f.causes)
	gate := result.Gate{Condition: r.Condition, Reason: r.Text}
	if i := slices.IndexFunc(v.Gates, func(g result.Gate) bool { return g.Condition == r.Condition }); i >= 0 {
		gate = v.Gates[i]
	}
	switch {
	case limitsSize(gate):
		f.variants = []variant{{text: sizeGateText(v.Diff, &gate)}}
		if main, _ := v.budgetCauses(); len(main) > 0 && v.proven.ofSize.Has(main[0]) {
			f.subjects[0] += " because of " + causeNames(v.inputsByID(main), 1)
		}
	case strings.HasPrefix(r.Condition, "memory>"):
		f.text = "proxy memory grows by more than --fail-on " + r.Condition + " allows"
		f.variants = []variant{{text: " (" + strings.TrimSuffix(gate.Reason, ".") + ")"}}
	case r.Condition == "finding" && len(v.Findings.New) > 0:
		f.text = newFindingText(&v.Findings.New[0], len(v.Findings.New)-1) // the first is the most severe
		f.explainWith(&v.Findings.New[0])
	default:
		f.text = "the change matches --fail-on " + r.Condition
		f.variants = []variant{{text: " (" + strings.TrimSuffix(gate.Reason, ".") + ")"}}
	}
	if limitsSize(gate) && v.LargeGrowth != nil && !slices.ContainsFunc(earlier, func(f *changeFinding) bool { return f.statesGrowth }) {
		f.variants[0].text += ". " + upperFirst(v.sizeText(v.LargeGrowth, "grows"))
		f.statesGrowth = true
	}
	return []*changeFinding{f}
}

// lossProblems describes what matches --fail-on lost although no request fails.
func (v *diffView) lossProblems() (list []*changeFinding) {
	isLost := func(c *result.CallChange) bool { return c.Fate == result.CallPassedOn && effect.IsLost(c) }
	for _, calls := range groupBy(v.worstFirst(isLost), causeIDs) {
		part := v.only(calls)
		f := part.requestProblem(failedLabel, part.passthroughText(calls))
		f.next = part.lostStep()
		f.details = append(f.details, textui.Note{Label: afterLabel, Text: calls[0].After.Text})
		list = append(list, f)
	}
	if text := v.withoutProxyText(); text != "" {
		f := &changeFinding{label: failedLabel, text: text, decides: true, next: v.only(nil).lostStep(), statesLostProxies: true}
		var ids []string
		for _, gone := range v.Gone {
			if gone.WithoutProxy > 0 && gone.Accepted == nil {
				ids = append(ids, gone.Inputs...)
			}
		}
		f.causes = v.sharedCauseText()
		if len(ids) > 0 {
			f.causes = []string{v.only(nil).editsText(distinct(ids), " or ")}
		}
		list = append(list, f)
	}
	return list
}

// mistakeProblems describes the lint findings that match --fail-on unreachable, unless a failing request already shows them.
func (v *diffView) mistakeProblems(earlier []*changeFinding) (list []*changeFinding) {
	for i := range v.Findings.New {
		lint := &v.Findings.New[i]
		if !lint.Mistake || v.isStatedBy(earlier, lint) {
			continue
		}
		f := &changeFinding{label: failedLabel, text: newFindingText(lint, 0), decides: true}
		f.explainWith(lint)
		f.next.text = lintStep([]result.Finding{*lint})
		if len(lint.Fix) > 0 && !isImport(lint.Fix[0]) { // see missingImports
			fix := fixNote(&lint.Fix[0], lint.Object)
			f.next.text += " To fix it, " + lowerFirst(fix.Text)
			f.next.manifests = fix.Code
		}
		list = append(list, f)
	}
	return list
}

// messageProblems describes the reasons that have their own message. Equal messages share a finding.
func (v *diffView) messageProblems(first result.DiffReason) (list []*changeFinding) {
	type message struct {
		gap  result.Gap
		step nextStep
	}
	reasons := v.reasonsWith(func(r result.DiffReason) bool { return hasMessage(r) && r.Decides })
	if !first.Decides {
		reasons = []result.DiffReason{first}
	}
	var messages []message
	forbidden := livecluster.MergeForbidden(mapped(v.reasonsWith(isForbidden), asGap))
	for _, r := range reasons {
		gaps := []result.Gap{asGap(r)}
		if isForbidden(r) {
			gaps = forbidden
			forbidden = nil
		}
		for _, g := range gaps {
			messages = append(messages, message{g, v.gapStep(r, g)})
		}
	}
	sameText := func(m message) string { return fmt.Sprint(m.gap.Side, effect.MessageOf(m.gap).Problem, m.step) }
	for _, alike := range groupBy(messages, sameText) {
		g := alike[0].gap
		f := &changeFinding{label: textui.Incomplete, text: problemText(g), decides: first.Decides, next: alike[0].step}
		if !first.Decides || v.Result == result.GatePassed {
			f.text = problemSubject(g) + f.text
		}
		f.causes = distinct(mapped(alike, func(m message) string { return locationOf(m.gap.Object) }))
		if in := v.sharedCause(); in != nil && len(alike) == 1 && (in.Ref() == g.Object || f.causes[0] == "") {
			f.causes = v.sharedCauseText()
		}
		list = append(list, f)
	}
	calls := v.worstFirst(hasFate(result.CallFails))
	if len(list) > 0 && len(calls) > 0 && !hasProvenFailure(v.Unaccepted()) { // the effect of unread input
		problem := problemSubject(messages[0].gap) + problemText(messages[0].gap)
		list[0].text = v.requestsTo(hasFate(result.CallFails)) + " might fail. " + upperFirst(problem)
		list[0].view = v.only(calls)
		list[0].hasExamples = true
	}
	return list
}

func isForbidden(r result.DiffReason) bool { return hasMessage(r) && r.Code == livecluster.Forbidden }

// problemText states the problem of a reason's message. It can start with a field, which must not be capitalized.
func problemText(g result.Gap) string {
	problem := cmp.Or(strings.TrimSuffix(effect.MessageOf(g).Problem, "."), incompleteText)
	if reason.IsDocument(g.Code) {
		problem = cmp.Or(resourceName(g.Object), "a manifest") + " could not be read: " + problem
	}
	if g.Side == "base" {
		problem += " (before the change)"
	}
	return problem
}

// problemSubject starts a sentence with the resource that a problem concerns.
func problemSubject(g result.Gap) string {
	if g.Object.IsZero() || reason.IsDocument(g.Code) || g.Code == unseen.RequestsCode { // the last two name their own subjects
		return ""
	}
	return "for " + cmp.Or(resourceName(g.Object), "one file") + ", "
}

// unknownProblem describes an unknown that has no message of its own.
func (v *diffView) unknownProblem(r result.DiffReason) *changeFinding {
	f := &changeFinding{}
	calls := v.worstFirst(hasFate(result.CallUnjudged))
	switch {
	case r.Kind == result.ReasonUnknownEffect:
		f.causes = v.only(nil).inputTexts(v.unknown())
	case r.Kind == result.ReasonUnknownOutcome && r.Code != reason.NotTracedCode && len(calls) > 0:
		part := v.only(calls)
		f = part.requestProblem("", "")
		message := calls[0].After.Message
		text := cmp.Or(message.Problem, calls[0].After.Text)
		if message.Explanation != "" {
			text = endSentence(text) + " " + message.Explanation
		}
		f.details = slices.Insert(f.details, 0, textui.Note{Label: detailLabel, Text: text})
	}
	f.label = textui.Incomplete
	f.text = v.unknownText(r)
	f.decides = r.Decides
	f.next = v.stepFor(r)
	return f
}
