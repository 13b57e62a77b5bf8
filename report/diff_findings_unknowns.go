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

// messageReason is a reason that has its own message, as a limitation.
type messageReason struct {
	reason result.DiffReason
	gap    result.Gap
}

func (m messageReason) cause() result.Ref {
	if at := m.gap.Message.ErrorAt; at.File != "" {
		return result.Ref{Kind: "File", Name: at.File, Source: at}
	}
	return m.gap.Object
}

// messageProblems describes the reasons that have their own message. Equal messages share a finding.
func (v *diffView) messageProblems(first result.DiffReason) (list []*changeFinding) {
	reasons := v.reasonsWith(func(r result.DiffReason) bool { return hasMessage(r) && r.Decides })
	if !first.Decides {
		reasons = []result.DiffReason{first}
	}
	var messages []messageReason
	forbidden := livecluster.MergeForbidden(mapped(v.reasonsWith(isForbidden), asGap))
	for _, r := range reasons {
		gaps := []result.Gap{asGap(r)}
		if isForbidden(r) {
			gaps = forbidden
			forbidden = nil
		}
		for _, g := range gaps {
			messages = append(messages, messageReason{r, g})
		}
	}
	messages = withoutConsequences(messages)
	var doubtful []*result.CallChange // the effect of unread input
	if !hasProvenFailure(v.Unaccepted()) {
		doubtful = v.worstFirst(hasFate(result.CallFails))
	}
	sameMessage := func(m messageReason) string {
		return fmt.Sprint(m.gap.Side, effect.MessageOf(m.gap).Problem, v.gapStep(m.reason, m.gap))
	}
	for _, alike := range groupBy(messages, sameMessage) {
		list = append(list, v.messageProblem(alike, doubtful, first.Decides))
		doubtful = nil
	}
	return list
}

// withoutConsequences omits the other messages about a source that fails to build, because correcting its error removes them.
// It also omits the base's error in a resource that is still invalid.
func withoutConsequences(messages []messageReason) []messageReason {
	return slices.DeleteFunc(slices.Clone(messages), func(m messageReason) bool {
		mayFollow := m.gap.Kind != result.Unread && resourceName(m.gap.Object) != ""
		return slices.ContainsFunc(messages, func(other messageReason) bool {
			failsToBuild := other.gap.Kind == result.Unread && !effect.IsFailedDownload(other.gap)
			isCause := mayFollow && failsToBuild && other.gap.Object == m.gap.Object
			return isCause || supersedes(other.gap, m.gap)
		})
	})
}

// messageProblem describes equal messages, and the requests that might fail because of them.
func (v *diffView) messageProblem(alike []messageReason, doubtful []*result.CallChange, decides bool) *changeFinding {
	g := alike[0].gap
	problem := problemText(v.withQuotedProblem(g))
	if !decides || v.Result == result.GatePassed || len(doubtful) > 0 {
		problem = problemSubject(g) + problem
	}
	f := &changeFinding{
		label: textui.Incomplete, severity: unknownResult, decides: decides, isAcceptable: true, topic: problem,
		requests: doubtful, hasExamples: len(doubtful) > 0,
		causes: distinct(mapped(alike, messageReason.cause)),
	}
	in := v.sharedCause()
	hasOneEdit := in != nil && len(alike) == 1
	hasRejectedSettings := g.Kind == result.Unread && hasOneEdit && in.Text != "" // the edit would list the defaults that replace them
	citesEdit := hasOneEdit && !hasRejectedSettings && (in.Ref() == alike[0].cause() || locationOf(g.Object) == "")
	if citesEdit {
		f.causes = v.sharedCauseRefs()
	}
	f.causes = slices.DeleteFunc(f.causes, result.Ref.IsZero)
	objects := f.causes
	f.word = func(v *diffView) wording {
		w := wording{text: problem, causeTexts: distinct(mapped(objects, v.locationOf)), next: v.gapStep(alike[0].reason, g)}
		if citesEdit {
			w.causeTexts = v.sharedCauseText()
		}
		if len(doubtful) > 0 {
			w.text = v.requestsTo(hasFate(result.CallFails)) + " might fail. " + upperFirst(problem)
		}
		return w
	}
	return f
}

// locationOf has the files of all environments, unless the object is named by its path.
func (v *diffView) locationOf(object result.Ref) string {
	if resourceName(object) == "" || object.Source.String() == object.Name {
		return locationOf(object)
	}
	if object.Kind == "ConfigMap" {
		object = cmp.Or(v.installerOf(object), object)
	}
	return locationOf(v.located(object))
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

// quotedWords limits a message of the analysis without --all. The error of a chart can have any length.
const quotedWords = 120

func (v *diffView) withQuotedProblem(g result.Gap) result.Gap {
	g.Message = effect.MessageOf(g).GapMessage
	g.Message.Problem = v.quoted(g.Message.Problem)
	if words := strings.Fields(g.Message.Problem); len(words) > quotedWords && v.named != unlimited {
		g.Message.Problem = strings.Join(words[:quotedWords], " ") + " (--all has the rest)"
	}
	return g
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
	var detail string
	switch calls := v.worstFirst(hasFate(result.CallUnjudged)); {
	case r.Kind == result.ReasonUnknownEffect:
		f.causes = refsOf(v.unknown())
	case r.Kind == result.ReasonUnknownOutcome && r.Code != reason.NotTracedCode && len(calls) > 0:
		f = v.requestProblem("", calls)
		message := calls[0].After.Message
		detail = cmp.Or(message.Problem, calls[0].After.Text)
		if message.Explanation != "" {
			detail = endSentence(detail) + " " + message.Explanation
		}
	}
	f.label = textui.Incomplete
	f.severity = unknownResult
	f.decides = r.Decides
	f.isAcceptable = true
	f.lacksClients = false
	f.topic = v.unknownTopic(r)
	f.word = func(v *diffView) (w wording) {
		switch {
		case r.Kind == result.ReasonUnknownEffect:
			w.causeTexts = v.only(nil).inputTexts(v.unknown())
		case len(f.requests) > 0:
			w = v.only(f.requests).requestWording("")
			w.details = slices.Insert(w.details, 0, textui.Note{Label: detailLabel, Text: detail})
		}
		w.text = v.unknownText(r)
		w.next = v.stepFor(r)
		return w
	}
	return f
}

// unknownTopic has the data of unknownText.
func (v *diffView) unknownTopic(r result.DiffReason) string {
	switch {
	case r.Kind == result.ReasonNoProxies:
		return topicOf(r.Kind)
	case r.Kind == result.ReasonUnknownEffect:
		return topicOf(r.Kind, v.Unaccepted().Summary.Unknown)
	case r.Code == reason.NotTracedCode:
		return topicOf(r.Code, r.Text)
	}
	return topicOf(r.Kind, mapped(v.byHost(hasFate(result.CallUnjudged)), shortHost))
}
