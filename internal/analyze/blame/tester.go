package blame

import (
	"slices"
	"strings"
)

// tester searches for the causes of one probe. The search starts again after each result, and stops at the first test without one.
// That lets many testers share a state, without a goroutine for each.
type tester[S any] struct {
	Probe[S]
	ordered   []string        // the suspects, in the order of Change.Inputs
	results   map[string]bool // by the reverted suspects
	isWaiting bool
	wanted    []string // the suspects to revert for the test that it waits for; sorted
}

func newTester[S any](p Probe[S], position map[string]int) *tester[S] {
	p.Suspects = sorted(p.Suspects)
	ordered := slices.Clone(p.Suspects)
	slices.SortStableFunc(ordered, func(a, b string) int { return position[a] - position[b] })
	return &tester[S]{Probe: p, ordered: ordered, results: map[string]bool{}}
}

type status int

const (
	solved     status = iota
	waiting           // for a state
	untestable        // the probe has no test, or passes it even if nothing is reverted
	unrepaired        // reverting all suspects does not repair it
)

// repairs returns the result of a test. If there is none yet, the tester starts to wait, and all further results are true.
func (t *tester[S]) repairs(reverted []string) bool {
	if t.isWaiting {
		return true
	}
	reverted = sorted(reverted)
	repaired, known := t.results[keyOf(reverted)]
	if !known {
		t.isWaiting = true
		t.wanted = reverted
	}
	return repaired || !known
}

func (t *tester[S]) run(state S) {
	t.results[keyOf(t.wanted)] = t.Repaired(state)
	t.isWaiting = false
}

func keyOf(inputs []string) string { return strings.Join(inputs, "\x00") }

// suspected is the answer without a test.
func (t *tester[S]) suspected() Answer {
	return Answer{Causes: t.Suspects, Confirmed: len(t.Suspects) == 1}
}

// solve returns the suspects unless the status is solved.
func (t *tester[S]) solve() (Answer, status) {
	suspected := t.suspected()
	if t.Repaired == nil {
		return suspected, untestable
	}
	if len(t.Suspects) != 1 && t.repairs(nil) && !t.isWaiting {
		return suspected, untestable
	}
	if !t.repairs(t.Suspects) {
		suspected.Confirmed = false
		return suspected, unrepaired
	}
	answer := t.findRepairs()
	if t.isWaiting {
		return suspected, waiting
	}
	return answer, solved
}

// findRepairs looks for disjoint repairs. If several consist of one input, the failure needs those inputs together.
// Otherwise, the smallest repair is the answer.
func (t *tester[S]) findRepairs() Answer {
	var smallest, singles []string
	for rest := t.ordered; len(rest) > 0 && t.repairs(rest) && !t.isWaiting; {
		repair := t.shrink(rest)
		if smallest == nil || len(repair) < len(smallest) {
			smallest = repair
		}
		if len(repair) == 1 {
			singles = append(singles, repair[0])
		}
		rest = without(rest, repair...)
	}
	if len(singles) > 1 && t.repairs(singles) {
		return Answer{Causes: sorted(singles), Together: true, Confirmed: true}
	}
	return Answer{Causes: sorted(smallest), Confirmed: true}
}

// shrink returns a part of a repair from which no input can be omitted. QuickXplain assumes that a further revert
// never breaks anything. That is false for edits that depend on each other, so its result is tested.
func (t *tester[S]) shrink(repair []string) []string {
	if smaller := t.minimal(nil, repair); len(smaller) > 0 && t.repairs(smaller) {
		repair = smaller
	}
	for i := 0; len(repair) > 1 && i < len(repair) && !t.isWaiting; i++ {
		if smaller := without(repair, repair[i]); t.repairs(smaller) {
			repair = smaller
			i = -1
		}
	}
	return repair
}

// minimal returns a minimal subset of inputs that is a repair together with those that are already reverted (Junker's QuickXplain).
func (t *tester[S]) minimal(reverted, inputs []string) []string {
	if len(inputs) < 2 {
		return inputs
	}
	needed := func(reverted, inputs []string) []string {
		if len(reverted) > 0 && t.repairs(reverted) {
			return nil
		}
		return t.minimal(reverted, inputs)
	}
	first, second := inputs[:len(inputs)/2], inputs[len(inputs)/2:]
	second = needed(slices.Concat(reverted, first), second)
	return slices.Concat(needed(slices.Concat(reverted, second), first), second)
}

func without(inputs []string, omitted ...string) []string {
	return slices.DeleteFunc(slices.Clone(inputs), func(id string) bool { return slices.Contains(omitted, id) })
}
