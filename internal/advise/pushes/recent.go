package pushes

import (
	"math"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
)

// Two periods differ clearly if the rate of one cause, or of all together, changes by much more than chance explains.
const (
	minPeriodSeconds = 60
	// minChange is the change of that rate, as a fraction of the total in the busier period.
	minChange = 1.0 / 3
	// minEvidence is the likelihood-ratio statistic of two Poisson rates. It corresponds to four standard deviations.
	minEvidence = 16
	// nominalResend is the weight of a connection or a resend of listeners, relative to an endpoint change, if there are no prices.
	nominalResend = 20
)

// series is the traffic of a cause over time.
type series struct {
	slots        []float64
	total        float64 // of the complete log
	sumOfSquares float64 // of the sizes of its events
	sum, unit    float64 // set by prepare
}

// timeline has the traffic in the slots at the end of a log.
type timeline struct {
	slots  []pushlog.Period
	whole  pushlog.Coverage
	all    *series
	causes map[any]*series
}

// startOfPresent returns the time of the last clear change in the log. The workload must cover the complete log.
func (w *Workload) startOfPresent() (start time.Time, found bool) {
	if w.period.Seconds < 2*minPeriodSeconds {
		return start, false
	}
	t := &timeline{slots: w.log.Slots(), whole: w.period.Coverage, causes: map[any]*series{}}
	t.all = &series{slots: make([]float64, len(t.slots))}
	w.eachEvent(w.period.Totals, func(cause any, size, n float64) {
		if t.causes[cause] == nil {
			t.causes[cause] = &series{slots: make([]float64, len(t.slots))}
		}
		for _, s := range []*series{t.all, t.causes[cause]} {
			s.total += size * n
			s.sumOfSquares += size * size * n
		}
	})
	for i, slot := range t.slots {
		w.eachEvent(slot.Totals, func(cause any, size, n float64) {
			t.all.slots[i] += size * n
			t.causes[cause].slots[i] += size * n
		})
	}
	// An incident that has been repaired is two changes, so the search continues after each one.
	for split := t.clearestChange(wholeLog); split >= 0; split = t.clearestChange(split) {
		start = t.slots[split].Start
		found = true
	}
	return start, found
}

// nominalSize compares the changes of resources if there are no prices.
func (e *effect) nominalSize() float64 {
	if e.basis == predicted && !e.isUnlogged {
		return nominalResend
	}
	return 1
}

// eachEvent reports the events of each cause, with their size and number.
func (w *Workload) eachEvent(totals *pushlog.Totals, report func(cause any, size, n float64)) {
	hasPrices := w.current != nil
	for push, n := range totals.Pushes {
		for _, s := range w.attributions[push].shares {
			size := s.weight * w.prices.bytes(s.effect)
			if !hasPrices {
				size = s.effect.nominalSize() * s.changes
			}
			report(s.effect.cause, size, float64(n))
		}
	}
	for proxy, r := range totals.Requests {
		c, n := w.clients.byProxy[proxy], float64(max(1, r.Connections))
		size := w.requestScales[proxy] * float64(r.Bytes) / n
		if !hasPrices {
			size = float64(nominalResend * min(1, r.Connections))
		}
		report(connectionGroup{reason: c.reason, namespace: proxy.Namespace}, size, n)
	}
	if hasPrices && totals.Sent.Ambient > 0 { // the log has no events for these bytes, so only their variation gives a unit
		report(w.ambient.cause, 1, w.forMesh(totals.Sent.Ambient))
	}
}

// wholeLog is the first slot of a search that includes the time before the slots.
const wholeLog = -1

// clearestChange returns the slot that best divides the time from a slot on, or -1 if there is no clear change.
func (t *timeline) clearestChange(first int) int {
	covered := t.whole
	if first != wholeLog {
		covered = pushlog.Coverage{}
		for _, slot := range t.slots[first:] {
			covered.Seconds += slot.Seconds
			covered.PodSeconds += slot.PodSeconds
		}
	}
	candidates := []*series{t.all}
	for _, s := range t.causes {
		candidates = append(candidates, s)
	}
	for _, s := range candidates {
		s.prepare(first)
	}
	best, strongest := -1, float64(minEvidence)
	var recent pushlog.Coverage
	after := make([]float64, len(candidates))
	for split := len(t.slots) - 1; split > first; split-- {
		recent.Seconds += t.slots[split].Seconds
		recent.PodSeconds += t.slots[split].PodSeconds
		for i, s := range candidates {
			after[i] += s.slots[split]
		}
		if min(recent.Seconds, covered.Seconds-recent.Seconds) < minPeriodSeconds {
			continue
		}
		timeBefore := covered.PodSeconds - recent.PodSeconds
		busier := max(after[0]/recent.PodSeconds, (t.all.sum-after[0])/timeBefore)
		for i, s := range candidates {
			before := max(0, s.sum-after[i])
			if s.sum == 0 || math.Abs(after[i]/recent.PodSeconds-before/timeBefore) < minChange*busier {
				continue
			}
			evidence := likelihoodRatio(before/s.unit, timeBefore, after[i]/s.unit, recent.PodSeconds)
			if evidence > strongest {
				best = split
				strongest = evidence
			}
		}
	}
	return best
}

// prepare sums the series from a slot on, and finds the traffic that counts as one independent event. That is the size of a push,
// or of a burst: the differences between neighboring slots measure bursts, and hardly depend on a lasting change.
func (s *series) prepare(first int) {
	var inSlots, differences float64
	slots := s.slots[max(0, first):]
	for i, bytes := range slots {
		inSlots += bytes
		if i > 0 {
			differences += (bytes - slots[i-1]) * (bytes - slots[i-1])
		}
	}
	s.sum = inSlots
	if first == wholeLog {
		s.sum = s.total
	}
	s.unit = max(s.sumOfSquares/max(1, s.total), differences/max(1, 2*inSlots))
}

// likelihoodRatio compares the numbers of events in two periods with the hypothesis that they have one rate.
func likelihoodRatio(a, timeOfA, b, timeOfB float64) float64 {
	rate := (a + b) / (timeOfA + timeOfB)
	term := func(n, seconds float64) float64 {
		if n <= 0 {
			return 0
		}
		return n * math.Log(n/(rate*seconds))
	}
	return 2 * (term(a, timeOfA) + term(b, timeOfB))
}
