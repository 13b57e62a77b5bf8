package pushlog

import (
	"cmp"
	"slices"
	"time"
)

const (
	// maxLostPushes is the largest gap in the numbers of pushes that still continues a run. After a larger gap,
	// such as a missing rotated file, the time in between does not count.
	maxLostPushes = 10
	// maxOpenRuns is more than the number of istiod pods whose lines can alternate.
	maxOpenRuns = 64
	// startupTime is the longest time in which the pushes of an istiod without proxies count as its initial read of the cluster.
	startupTime = 30 * time.Second
)

type period struct{ first, last time.Time }

// include ignores the zero time.
func (p *period) include(at time.Time) {
	if at.IsZero() {
		return
	}
	if p.first.IsZero() || at.Before(p.first) {
		p.first = at
	}
	if at.After(p.last) {
		p.last = at
	}
}

func (p *period) seconds() float64 { return p.last.Sub(p.first).Seconds() }

// run is an uninterrupted part of the log of one istiod process.
type run struct {
	period
	number   int       // of the last push
	pushedAt time.Time // of the last push
	// direction is -1 if the newest line comes first, as in the export of a log viewer. It is 0 until the second push.
	direction int
	// startupEnd is zero if the run does not begin with the process, or once a proxy has connected.
	startupEnd time.Time

	proxies, samples int // the sum and the number of the logged connection counts
}

// observe records the number of connected proxies at a push. It reports false for a push during start-up.
func (r *run) observe(proxies int) bool {
	if proxies == 0 && r.pushedAt.Before(r.startupEnd) {
		return false
	}
	r.startupEnd = time.Time{}
	r.proxies += proxies
	r.samples++
	return true
}

// stepTo returns how many pushes later a push comes in the run, or 0 if it cannot follow.
func (r *run) stepTo(number int, at time.Time) int {
	direction := cmp.Compare(number, r.number)
	if direction == -r.direction || direction == -at.Compare(r.pushedAt) {
		return 0
	}
	return direction * (number - r.number)
}

func (p *pod) current() *run { return p.runs[len(p.runs)-1] }

// continueRun adds a push to the run with the closest number. It returns a new run if the push fits none.
func (p *pod) continueRun(number int, at time.Time) (started *run) {
	best, smallest := -1, maxLostPushes+1
	for i, r := range p.runs {
		if step := r.stepTo(number, at); step > 0 && step < smallest {
			best = i
			smallest = step
		}
	}
	var r *run
	if best >= 0 {
		r = p.runs[best]
		r.direction = cmp.Compare(number, r.number)
		p.runs = slices.Delete(p.runs, best, best+1)
	} else {
		started = &run{}
		r = started
		if len(p.runs) == 0 {
			r.period = p.idle
		}
		if number == 1 {
			r.startupEnd = at.Add(startupTime)
		}
	}
	r.include(at)
	r.number = number
	r.pushedAt = at
	p.idle = period{}
	p.runs = append(p.runs[max(0, len(p.runs)-maxOpenRuns):], r)
	return started
}

// history has a pod's pushes in the order of their times.
type history []pushID

type pushID struct{ nanoseconds, number int64 }

// add reports whether a push was read before. It records only those that are later than all others, up to a limit.
func (h *history) add(number int, at time.Time) (isKnown bool) {
	id, list := pushID{at.UnixNano(), int64(number)}, *h
	compare := func(a, b pushID) int {
		return cmp.Or(cmp.Compare(a.nanoseconds, b.nanoseconds), cmp.Compare(a.number, b.number))
	}
	if len(list) > 0 && compare(id, list[len(list)-1]) <= 0 {
		_, isKnown = slices.BinarySearchFunc(list, id, compare)
		return isKnown
	}
	if len(list) < maxPushes {
		*h = append(list, id)
	}
	return false
}

// Coverage is the time that a log covers.
type Coverage struct {
	// Seconds is the time that at least one pod covers. It is at least 1.
	Seconds float64
	// PodSeconds is summed over the pods. Every pod sees the same changes, so a count divided by it is a rate.
	PodSeconds float64
	// ProxySeconds is summed over the pods' connections. It is 0 if their number is not logged.
	ProxySeconds float64
}

// Coverage requires a log that passes Check.
func (l *Log) Coverage() Coverage {
	c := coverageOf(l.coveredRuns(), l.span())
	if c.PodSeconds < 1 {
		return Coverage{1, 1, float64(l.proxies) / float64(max(1, l.samples))}
	}
	return c
}

// span returns the period from the first line to the last.
func (l *Log) span() (all period) {
	for _, r := range l.runs {
		all.include(r.first)
		all.include(r.last)
	}
	return all
}

// coveredRuns returns the runs, oldest first. A selection of lines has no real runs, and counts as one.
func (l *Log) coveredRuns() []*run {
	pushes, seconds := 0, 0.0
	for _, n := range l.Pushes {
		pushes += n
	}
	for _, r := range l.runs {
		seconds += r.seconds()
	}
	if seconds < 1 || 2*len(l.runs) > pushes && len(l.runs) > maxOpenRuns {
		return []*run{{period: l.span(), proxies: l.proxies, samples: l.samples}}
	}
	return slices.SortedFunc(slices.Values(l.runs), func(a, b *run) int { return a.first.Compare(b.first) })
}

// coverageOf returns the part of a period that sorted runs cover.
func coverageOf(runs []*run, within period) (c Coverage) {
	covered := within.first
	for _, r := range runs {
		part := period{latest(r.first, within.first), r.last}
		keepEarliest(&part.last, within.last)
		if !part.first.Before(part.last) {
			continue
		}
		c.Seconds += max(0, part.last.Sub(latest(part.first, covered)).Seconds())
		c.PodSeconds += part.seconds()
		c.ProxySeconds += part.seconds() * float64(r.proxies) / float64(max(1, r.samples))
		covered = latest(covered, part.last)
	}
	return c
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
