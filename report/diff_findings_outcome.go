package report

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/reason"
)

const (
	warningLabel  = "WARNING:"
	acceptedLabel = "ACCEPTED:"
	noDifference  = "no difference"
)

// outcome returns the result of an environment without a problem. If it is the only environment, it can count the proxies.
func (v *diffView) outcome(notes []*changeFinding, isAlone bool) *changeFinding {
	f := &changeFinding{kind: outcomeFinding, label: noNewFailures}
	s := v.Summary
	changes := s.Changed + s.IdleChanged + s.AssumedChanged + s.AssumedGatewaysChanged + s.ToAmbient + len(v.Calls) + len(v.RevisionMoves)
	hasOtherProxies := s.Added+s.Removed+s.IdleAdded+s.IdleRemoved > 0
	switch {
	case len(v.accepted()) > 0:
		f.label = acceptedLabel
		f.topic = v.acceptedText() + ". No other failures"
	case slices.ContainsFunc(notes, func(note *changeFinding) bool { return note.isAlert }):
		f.label = warningLabel
		f.topic = "no new failures"
	case slices.ContainsFunc(notes, func(note *changeFinding) bool { return note.kind == exposureNote }):
		f.omitsCounts = changes == 0 && !hasOtherProxies // "No difference" would contradict the note
	case changes == 0 && (isAlone || reason.IsSettled(v.Diff, reason.NoProxiesCode)):
		f.label = ""
		f.topic = cmp.Or(proxyCounts(v.Unaccepted()).sentences(), noDifference)
	case changes == 0 && !hasOtherProxies:
		f.label = ""
		f.topic = noDifference
	}
	f.word = func(v *diffView) wording {
		cause, _ := v.only(v.worstFirst(func(*result.CallChange) bool { return true })).cause()
		return wording{text: f.topic, causeTexts: []string{cause}, next: v.completeStep(nextStep{}, f, true)}
	}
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
	if first.label == warningLabel {
		l.leadWithNote(func(f *changeFinding) bool { return f.isAlert })
	}
	if note := l.takeNote(func(f *changeFinding) bool { return f.kind == rolloutNote }); note != nil {
		first.remarks = append(first.remarks, note.noteSentence())
	}
}

// leadWithNote makes the first matching note the headline of a report without problems.
func (l *findingList) leadWithNote(matches func(*changeFinding) bool) {
	if note := l.takeNote(matches); note != nil {
		first := l.outcomes[0]
		first.label = warningLabel
		first.text = lowerFirst(note.noteSentence())
		first.remarks = slices.Insert(first.remarks, 0, noNewFailures)
		first.statesEdit = true
	}
}

// takeNote removes the first matching note that holds in the environments of the first outcome. It can return nil.
func (l *findingList) takeNote(matches func(*changeFinding) bool) *changeFinding {
	i := slices.IndexFunc(l.notes, func(f *changeFinding) bool {
		return matches(f) && slices.Equal(f.environments, l.outcomes[0].environments)
	})
	if i < 0 {
		return nil
	}
	note := l.notes[i]
	l.notes = slices.Delete(l.notes, i, i+1)
	return note
}

// splitOutcomes separates the environments without a difference, which follow the notes. The first line of a report stays first.
func (l *findingList) splitOutcomes() (differing, same []*changeFinding) {
	i := slices.IndexFunc(l.outcomes, func(f *changeFinding) bool { return f.isNoDifference() && f != l.first() })
	if i < 0 {
		return l.outcomes, nil
	}
	return split(l.outcomes, i)
}
