package dataplane

import "net/http"

// Waiting returns the step of the earlier proxy whose timeout ends while this step's Envoy delays the request, or nil.
func (s *Step) Waiting() *Step { return s.waiting(s.Flow) }

func (s *Step) waiting(f *Flow) *Step {
	if s.Envoy == nil || s.Envoy.Effects.DelayShare == 0 {
		return nil
	}
	elapsed := s.Envoy.Effects.Delay
	for earlier := f.Origin; earlier != nil; earlier = earlier.Flow.Origin {
		if timeout := earlier.Envoy.Timeout(); timeout > 0 && elapsed >= timeout {
			return earlier
		}
		if earlier.Envoy.Effects.DelayShare == 1 { // a proxy's own timeout starts after its delay
			elapsed += earlier.Envoy.Effects.Delay
		}
	}
	return nil
}

// timedOut returns the branch for the requests that an injected delay keeps past an earlier proxy's timeout.
// Its share is 0 if there are none.
func timedOut(f *Flow, step *Step) branch {
	if step.waiting(f) == nil {
		return branch{}
	}
	delayed, decisions := *step, *step.Envoy
	delayed.Outcome = outcomeFor(RequestTimeout)
	delayed.Outcome.Status, delayed.Outcome.Flag, delayed.Outcome.Cluster = http.StatusGatewayTimeout, "UT", step.Outcome.Cluster
	decisions.Upstream, decisions.Outcome = nil, delayed.Outcome.Outcome
	delayed.Envoy = &decisions
	return branch{share: decisions.Share * decisions.Effects.DelayShare, step: &delayed}
}
