// Package blame finds the edits that cause a failure, by reverting some of them and testing whether that repairs it.
// It knows nothing about the states that it tests. The method is that of golang.org/x/tools/cmd/bisect: search, confirm, and look for more.
package blame

import (
	"context"
	"slices"
)

// Probe tests a failure for one client. S is the state in which some inputs are reverted.
type Probe[S any] struct {
	// Suspects are the inputs that probably include every cause.
	Suspects []string
	// Repaired reports whether the client no longer has the failure. If it is nil, the suspects are not tested.
	Repaired func(S) bool
	// Deferred probes are not searched. Each only tests the repair that the other probes find, which is much cheaper.
	Deferred bool
}

// Answer has the causes of a failure. If it is confirmed, reverting them repairs every probe, and each matters to one of them.
type Answer struct {
	Causes    []string // sorted, but if the answer is not confirmed, the remaining suspects can follow the tested causes
	Together  bool     // reverting any one cause is enough
	PerClient bool     // the probes have different causes
	Confirmed bool
}

// Change has the inputs that can be causes.
type Change[S any] struct {
	// Inputs are in order of preference, which decides between repairs of the same size.
	Inputs []string
	// Revert returns the state in which some inputs are reverted.
	Revert func(inputs []string) S
	// RevertDeferred is like Revert, for the deferred probes. It can be nil if there are none.
	RevertDeferred func(inputs []string) S
	// Implied has the inputs that Revert reverts together with another one.
	Implied map[string][]string
}

// Find returns an answer for each failure, which is a list of probes. The most important failures must come first.
// It calls Revert and RevertDeferred at most budget times each.
// A probe with a single suspect is confirmed even without a test, unless a test contradicts it.
func Find[S any](ctx context.Context, change Change[S], failures [][]Probe[S], budget int) []Answer {
	position := map[string]int{}
	for i, id := range change.Inputs {
		position[id] = i
	}
	searches := make([]*search[S], len(failures))
	for i, probes := range failures {
		searches[i] = &search[S]{inputs: change.Inputs, position: position}
		for _, p := range probes {
			if p.Deferred {
				searches[i].deferred = append(searches[i].deferred, p)
			} else {
				searches[i].testers = append(searches[i].testers, newTester(p, position))
			}
		}
		searches[i].advance()
	}
	runRounds(ctx, searches, change.Revert, change.Implied, budget, (*search[S]).advance)
	for _, s := range searches {
		s.startRetests()
	}
	runRounds(ctx, searches, change.RevertDeferred, change.Implied, budget, (*search[S]).retest)
	answers := make([]Answer, len(searches))
	for i, s := range searches {
		answers[i] = s.finalAnswer()
	}
	return answers
}

// runRounds builds the states that testers wait for, and calls advance for the searches that get a result.
func runRounds[S any](
	ctx context.Context, searches []*search[S], revert func([]string) S, implied map[string][]string, budget int, advance func(*search[S]),
) {
	var state S
	var reverted []string
	for built := 0; ctx.Err() == nil; {
		next := planRound(searches, implied)
		if len(next.testers) == 0 {
			break
		}
		if built == 0 || !slices.Equal(next.reverted(), reverted) {
			if built >= budget {
				break
			}
			built++
			reverted = next.reverted()
			state = revert(reverted)
		}
		for _, t := range next.testers {
			t.run(state)
		}
		for _, s := range slices.Compact(next.searches) {
			advance(s)
		}
	}
}

// search finds the causes of one failure.
type search[S any] struct {
	inputs   []string
	position map[string]int // in inputs
	testers  []*tester[S]   // one for each probe that is being tested
	deferred []Probe[S]
	joint    *tester[S] // tests all probes at once, and suspects every input; nil until the others have finished
	answer   Answer     // the best one so far
}

// advance updates the answer with the results so far. Afterward, some testers can be waiting for a state.
func (s *search[S]) advance() {
	var answers, untested []Answer
	var tested []Probe[S]
	isWaiting, missesCause := false, false
	for _, t := range s.testers {
		answer, status := t.solve()
		answers = append(answers, answer)
		switch status {
		case waiting:
			isWaiting = true
		case untestable:
			untested = append(untested, answer)
		case unrepaired:
			missesCause = true
			tested = append(tested, t.Probe)
		case solved:
			tested = append(tested, t.Probe)
		}
	}
	s.answer = merge(answers)
	if isWaiting || len(tested) == 0 {
		return
	}
	if s.joint == nil {
		s.joint = s.jointTester(tested)
	}
	// The states of the search also had the reverts of other probes, which can hide a cause that is not a suspect.
	if !missesCause && !s.answer.Confirmed {
		return
	}
	if !missesCause && s.joint.repairs(s.answer.Causes) {
		if len(untested) == 0 {
			s.dropNeedless(answers)
		}
		return
	}
	s.answer.Confirmed = false
	s.answer.Together = false
	if answer, status := s.joint.solve(); status == solved {
		s.answer = merge(append(untested, answer))
	}
}

// maxRetested limits the causes that dropNeedless tests, because each needs a state of its own.
const maxRetested = 24

// dropNeedless removes the causes that do not matter. A probe can name one because of the reverts of other probes,
// or because the failure has several repairs and the probes found different ones.
func (s *search[S]) dropNeedless(answers []Answer) {
	if len(s.answer.Causes) < 2 || len(s.answer.Causes) > maxRetested {
		return
	}
	for i := 0; i < len(s.answer.Causes); i++ {
		id := s.answer.Causes[i]
		others := without(s.answer.Causes, id)
		isNeedless := len(others) > 0
		if s.answer.Together {
			isNeedless = isNeedless && !s.joint.repairs([]string{id})
		}
		if isNeedless && s.joint.repairs(others) && !s.joint.isWaiting {
			s.answer.Causes = others
			s.answer.Together = s.answer.Together && len(others) > 1
			isComplete := func(a Answer) bool { return len(without(others, a.Causes...)) == 0 }
			s.answer.PerClient = s.answer.PerClient && !slices.ContainsFunc(answers, isComplete)
			i = -1 // an earlier cause may have been needed only because of this revert
		}
	}
}

func (s *search[S]) jointTester(probes []Probe[S]) *tester[S] {
	return newTester(Probe[S]{Suspects: s.inputs, Repaired: func(state S) bool {
		return !slices.ContainsFunc(probes, func(p Probe[S]) bool { return !p.Repaired(state) })
	}}, s.position)
}

// merge combines the answers for the probes of a failure.
func merge(answers []Answer) Answer {
	all := Answer{Together: len(answers) > 0, Confirmed: len(answers) > 0}
	for _, a := range answers {
		all.Causes = append(all.Causes, a.Causes...)
		all.PerClient = all.PerClient || a.PerClient || !slices.Equal(a.Causes, answers[0].Causes)
		all.Together = all.Together && a.Together
		all.Confirmed = all.Confirmed && a.Confirmed
	}
	all.Causes = sorted(all.Causes)
	all.Together = all.Together && !all.PerClient
	return all
}

func sorted(inputs []string) []string {
	out := append([]string(nil), inputs...)
	slices.Sort(out)
	return slices.Compact(out)
}
