package blame

import "slices"

// startRetests ends the search, and replaces its testers with one for each deferred probe.
func (s *search[S]) startRetests() {
	s.testers = nil
	s.joint = nil
	for _, p := range s.deferred {
		s.testers = append(s.testers, newTester(p, s.position))
	}
	s.retest()
}

// retest makes the testers of the deferred probes wait for their next state.
func (s *search[S]) retest() {
	for _, t := range s.testers {
		s.explains(t)
	}
}

// explains reports whether tests show that the confirmed answer also repairs a deferred probe. The tester can start to wait.
func (s *search[S]) explains(t *tester[S]) bool {
	isSuspect := func(id string) bool { return slices.Contains(t.Suspects, id) }
	if !s.answer.Confirmed || t.Repaired == nil || !slices.ContainsFunc(s.answer.Causes, isSuspect) {
		return false
	}
	if !s.answer.Together {
		return t.repairs(s.answer.Causes) && !t.isWaiting
	}
	return !slices.ContainsFunc(s.answer.Causes, func(id string) bool { return !t.repairs([]string{id}) }) && !t.isWaiting
}

// finalAnswer adds the suspects of the deferred probes that the answer does not explain. They come last if they are unconfirmed.
func (s *search[S]) finalAnswer() Answer {
	answers := []Answer{s.answer}
	for _, t := range s.testers {
		if !s.explains(t) {
			answers = append(answers, t.suspected())
		}
	}
	if len(answers) == 1 {
		return s.answer
	}
	all := merge(answers)
	if s.answer.Confirmed && !all.Confirmed {
		all.Causes = slices.Concat(s.answer.Causes, without(all.Causes, s.answer.Causes...))
	}
	return all
}
