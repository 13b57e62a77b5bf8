package suggest

import (
	"slices"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

const (
	lastDay     traffic.Days = 1
	lastTwoDays traffic.Days = 1<<2 - 1
)

// passthroughState is what the metrics show about a client's traffic without a host.
type passthroughState int

const (
	dormant    passthroughState = iota // the series exists, but there is no recent traffic
	usual                              // it is not known to be new, and a call to an omitted host could hide in it
	answered                           // it is new and gets responses, from outside the mesh or from a TLS server in it
	ended                              // it was new and suspicious, but stopped more than a day ago
	suspicious                         // it began after the client, and the data cannot show whether it gets responses
	failing                            // it goes to the black hole or gets no bytes back, and was not seen to do so before the Sidecar
)

// sentDays assumes that traffic without dates continues.
func sentDays(o *dependency.Observation) traffic.Days {
	if o.Activity == (traffic.Activity{}) && o.Undated {
		return lastDay
	}
	return o.Activity.Sent
}

// stateOf also returns the time since the traffic, or its failure, began.
func (s *signFinder) stateOf(t *target, c *client, o *dependency.Observation) (passthroughState, time.Duration) {
	if !o.Activity.Measured {
		return s.stateWithoutResponses(t, c, o), o.Age
	}
	sent := sentDays(o)
	f := s.daysOf(t, c).latestFailure(s.dependencies.Coverage().History(o.Record))
	switch {
	case f.followsSidecar && f.continues:
		return failing, f.age
	case f.beganInData && !f.continues && f.idle < timeline.Week:
		return ended, f.age
	case c.beganRecently(o.Age) && sent&^o.Activity.Failed != 0:
		return answered, o.Age
	case sent&lastTwoDays != 0:
		return usual, o.Age
	}
	return dormant, o.Age
}

// beginningOf returns the date on which failing or suspicious traffic began, or "" if the data does not show it.
func (s *signFinder) beginningOf(t *target, c *client, o *dependency.Observation) string {
	switch {
	case o.Activity.Measured:
		return s.daysOf(t, c).latestFailure(s.dependencies.Coverage().History(o.Record)).since
	case o.Undated:
		return ""
	}
	return dateBefore(s.end, o.Age)
}

// stateWithoutResponses assumes that traffic fails on every day on which it is sent.
func (s *signFinder) stateWithoutResponses(t *target, c *client, o *dependency.Observation) passthroughState {
	h := s.dependencies.Coverage().History(o.Record)
	h.Failed = h.Sent
	f := s.daysOf(t, c).latestFailure(h)
	isOld := !c.precedes(o.Age) || !h.Sent.IsZero() && !(f.beganInData && f.followsSidecar)
	isRecent := c.beganRecently(o.Age)
	switch {
	case isOld:
		return usual
	case sentDays(o)&lastDay != 0 && (isRecent || h.Counted): // without counts, a series outlasts its traffic
		return suspicious
	case isRecent:
		return ended
	}
	return usual
}

// isExplained reports whether a log line, or a server's new plaintext series, names the destination of traffic of some age.
func isExplained(c *client, o *dependency.Observation, age time.Duration, observed []dependency.Observation) bool {
	return slices.ContainsFunc(observed, func(other dependency.Observation) bool {
		// Traffic that a server received did not go unanswered.
		beganTogether := other.Plaintext && !other.Undated && other.Age == o.Age && c.precedes(o.Age) && o.Activity.Failed&lastDay == 0
		// A line from before the traffic began cannot explain it. Days and log times can differ by up to a day.
		return beganTogether || namesDestination(other) && (o.Undated || other.Idle <= min(age, timeline.Week)+timeline.Day)
	})
}
