package report

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/results/reason"
)

const (
	warningLabel  = "WARNING:"
	acceptedLabel = "ACCEPTED:"
)

// outcome returns the result of an environment without a problem. If it is the only environment, it can count the proxies.
func (v *diffView) outcome(notes []*changeFinding, isAlone bool) *changeFinding {
	f := &changeFinding{kind: outcomeFinding, style: textui.Success, label: noNewFailures, next: v.nextStep()}
	s := v.Summary
	changes := s.Changed + s.IdleChanged + s.AssumedChanged + s.AssumedGatewaysChanged + s.ToAmbient + len(v.Calls) + len(v.RevisionMoves)
	hasOtherProxies := s.Added+s.Removed+s.IdleAdded+s.IdleRemoved > 0
	switch {
	case len(v.accepted()) > 0:
		f.label = acceptedLabel
		f.text = v.acceptedText() + ". No other failures"
	case slices.ContainsFunc(notes, func(note *changeFinding) bool { return note.isAlert }):
		f.style = textui.Warning
		f.label = warningLabel
		f.text = "no new failures"
	case changes == 0 && (isAlone || reason.IsSettled(v.Diff, reason.NoProxiesCode)):
		f.style = textui.Plain
		f.label = ""
		f.text = strings.TrimSuffix(proxyCounts(v.Unaccepted()).sentences(), ".")
	case changes == 0 && !hasOtherProxies:
		f.style = textui.Plain
		f.label = ""
		f.text = "no difference"
	}
	if f.label == "" && f.text == "" {
		f.text = "no difference"
	}
	if cause, _ := v.only(v.worstFirst(func(*result.CallChange) bool { return true })).cause(); cause != "" {
		f.causes = []string{cause}
	}
	f.identity = f.next.text
	f.decides = v.Result == result.GateFailed // without conditions, any difference does
	return f
}

func (f *changeFinding) isNoDifference() bool { return f.kind == outcomeFinding && f.label == "" }

// completeOutcomes moves notes into the first line of a report without problems: the reason for its label, and a large rollout effect.
func (l *findingList) completeOutcomes() {
	if len(l.problems) > 0 {
		return
	}
	first := l.outcomes[0]
	take := func(matches func(*changeFinding) bool) string {
		i := slices.IndexFunc(l.notes, func(f *changeFinding) bool { return matches(f) && slices.Equal(f.environments, first.environments) })
		if i < 0 {
			return ""
		}
		note := *l.notes[i]
		l.notes = slices.Delete(l.notes, i, i+1)
		note.environments = l.differing // the headline names them
		return strings.TrimSuffix(l.line(&note), ".")
	}
	if first.label == warningLabel {
		if alert := take(func(f *changeFinding) bool { return f.isAlert }); alert != "" {
			first.text = endSentence(lowerFirst(alert)) + " " + strings.TrimSuffix(noNewFailures, ".")
			first.statesEdit = true
		}
	}
	if effect := take(func(f *changeFinding) bool { return f.kind == rolloutNote }); effect != "" {
		first.text = strings.TrimPrefix(first.text+". "+effect, ". ")
	}
}

// lowerFirst takes a sentence that starts with an English word.
func lowerFirst(sentence string) string { return strings.ToLower(sentence[:1]) + sentence[1:] }
