package suggest

import (
	"math/bits"
	"slices"
	"time"

	"github.com/mesh-audit/mesh-audit/audit/traffic"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/shared/timeline"
)

const (
	lastDay     traffic.Days = 1
	lastTwoDays traffic.Days = 1<<2 - 1
	lastWeek    traffic.Days = 1<<7 - 1
)

// passthroughState is what the metrics show about a client's traffic without a host.
type passthroughState int

const (
	dormant    passthroughState = iota // the series exists, but there is no recent traffic
	usual                              // it is not known to be new, and a call to an omitted host could hide in it
	answered                           // it is new and gets responses, from outside the mesh or from a TLS server in it
	ended                              // it was new and suspicious, but stopped more than a day ago
	suspicious                         // it is new, and the data cannot show whether it gets responses
	failing                            // it newly goes to the black hole, or gets no bytes back
)

// sentDays assumes that traffic without dates continues.
func sentDays(o *dependency.Observation) traffic.Days {
	if o.Activity == (traffic.Activity{}) && o.Undated {
		return lastDay
	}
	return o.Activity.Sent
}

// stateOf also returns the time since the traffic, or its failure, began.
func (s *signFinder) stateOf(c *client, o *dependency.Observation) (passthroughState, time.Duration) {
	sent := sentDays(o)
	isNew := c.beganRecently(o.Age)
	if !o.Activity.Measured {
		switch {
		case !isNew:
			return usual, o.Age
		case sent&lastDay == 0:
			return ended, o.Age
		}
		return suspicious, o.Age
	}
	failureAge := s.newFailure(c, o.Activity.Failed)
	switch {
	case failureAge > 0 && o.Activity.Failed&lastDay != 0:
		return failing, failureAge
	case failureAge > 0:
		return ended, failureAge
	case isNew && sent&^o.Activity.Failed != 0:
		return answered, o.Age
	case sent&lastTwoDays != 0:
		return usual, o.Age
	}
	return dormant, o.Age
}

// newFailure returns the time since a client's traffic began to fail. It returns 0 unless that is known to be in the last week.
func (s *signFinder) newFailure(c *client, failed traffic.Days) time.Duration {
	age := beginning(failed)
	if age == 0 || c.beganRecently(age) {
		return age
	}
	// The client is about as old as the failure. It is either new or renamed, or Prometheus only began to scrape its namespace.
	if beginning(failed|s.formerFailures[c.namespace]) == 0 {
		return 0
	}
	if s.namespaceAges[c.namespace]-age >= timeline.Day {
		return age
	}
	if ns := c.samples[0].View.Namespaces[c.namespace]; ns != nil && s.end.Sub(time.Unix(ns.Created, 0)) <= age+timeline.Day {
		return age
	}
	return 0
}

// beginning returns the time since the latest failure began, or 0 if that was over a week ago.
// A failure that recurs within 8 days continues the earlier one, so that a blocked weekly job is not new each week.
// The exception is a second outage: one earlier period of failures that does not explain it as weekly.
func beginning(failed traffic.Days) time.Duration {
	const maxGap = 8
	if failed&lastWeek == 0 {
		return 0
	}
	var starts []int // of each period of consecutive days, the latest first
	for day := bits.TrailingZeros64(uint64(failed)); ; {
		start := day + bits.TrailingZeros64(^uint64(failed>>day)) - 1
		starts = append(starts, start)
		earlier := uint64(failed >> start >> 1)
		if earlier == 0 || bits.TrailingZeros64(earlier) >= maxGap {
			break
		}
		day = start + 1 + bits.TrailingZeros64(earlier)
	}
	began := starts[len(starts)-1]
	isWeekly := failed>>starts[0]>>7&1 != 0
	if began >= 7 && len(starts) == 2 && !isWeekly {
		began = starts[0]
	}
	if began >= 7 {
		return 0
	}
	return time.Duration(began+1) * timeline.Day
}

// isExplained reports whether a log line, or a server's new plaintext series, names the destination of traffic of some age.
func isExplained(c *client, o *dependency.Observation, age time.Duration, observed []dependency.Observation) bool {
	return slices.ContainsFunc(observed, func(other dependency.Observation) bool {
		// Traffic that a server received did not go unanswered.
		beganTogether := other.Plaintext && !other.Undated && other.Age == o.Age && c.beganRecently(o.Age) && o.Activity.Failed&lastDay == 0
		// A line from before the traffic began cannot explain it. Days and log times can differ by up to a day.
		return beganTogether || namesDestination(other) && (o.Undated || other.Idle <= age+timeline.Day)
	})
}
