package blame

import "slices"

// round is one state, with the testers that wait for it. Testers share a state if they agree on the suspects that they have in common.
type round[S any] struct {
	isReverted map[string]bool // has no entry for an input that no tester suspects
	implied    map[string][]string
	testers    []*tester[S]
	searches   []*search[S] // of each tester
}

// planRound serves the first waiting tester, and all that agree with it. Joint testers come last, because few can share a state.
func planRound[S any](searches []*search[S], implied map[string][]string) *round[S] {
	r := &round[S]{isReverted: map[string]bool{}, implied: implied}
	for _, s := range searches {
		for _, t := range s.testers {
			r.offer(s, t)
		}
	}
	for _, s := range searches {
		if s.joint != nil {
			r.offer(s, s.joint)
		}
	}
	return r
}

func (r *round[S]) offer(s *search[S], t *tester[S]) {
	if !t.isWaiting {
		return
	}
	var implied []string
	for _, id := range t.wanted {
		implied = append(implied, r.implied[id]...)
	}
	wants := func(id string) bool {
		_, found := slices.BinarySearch(t.wanted, id)
		return found || slices.Contains(implied, id)
	}
	disagrees := func(id string) bool {
		reverted, decided := r.isReverted[id]
		return decided && reverted != wants(id)
	}
	if slices.ContainsFunc(implied, disagrees) || slices.ContainsFunc(t.wanted, disagrees) || slices.ContainsFunc(t.Suspects, disagrees) {
		return
	}
	for _, id := range slices.Concat(t.Suspects, implied) {
		r.isReverted[id] = wants(id)
	}
	r.testers = append(r.testers, t)
	r.searches = append(r.searches, s)
}

func (r *round[S]) reverted() (inputs []string) {
	for id, reverted := range r.isReverted {
		if reverted {
			inputs = append(inputs, id)
		}
	}
	return sorted(inputs)
}
