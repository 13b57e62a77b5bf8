package pushlog

import "time"

// The end of a log is also kept in slots, so that it can be compared with the rest.
const (
	slotSeconds = 10
	recentSlots = 30 * 60 / slotSeconds
)

// Totals are the sums of some lines of a log, over all istiod pods.
type Totals struct {
	// Pushes counts equal pushes. It omits those of a starting istiod that has no proxies yet.
	Pushes   map[Push]int
	Sent     Sent
	Requests map[*Proxy]Requests

	proxies, samples int // the sum and the number of the logged connection counts
}

// Requests are the responses that a proxy requested, mostly because it connected.
type Requests struct {
	Connections int
	Bytes       int64
}

func newTotals() *Totals { return &Totals{Pushes: map[Push]int{}, Requests: map[*Proxy]Requests{}} }

// add adds other totals if sign is 1, and subtracts them if it is -1.
func (t *Totals) add(other *Totals, sign int) {
	for push, n := range other.Pushes {
		t.Pushes[push] += sign * n
		if t.Pushes[push] == 0 {
			delete(t.Pushes, push)
		}
	}
	for proxy, r := range other.Requests {
		t.addRequests(proxy, Requests{sign * r.Connections, int64(sign) * r.Bytes})
	}
	t.Sent.Pushed += int64(sign) * other.Sent.Pushed
	t.Sent.Ambient += int64(sign) * other.Sent.Ambient
	t.proxies += sign * other.proxies
	t.samples += sign * other.samples
}

func (t *Totals) addRequests(proxy *Proxy, r Requests) {
	t.Sent.Requested += r.Bytes
	r.Connections += t.Requests[proxy].Connections
	r.Bytes += t.Requests[proxy].Bytes
	t.Requests[proxy] = r
	if r == (Requests{}) {
		delete(t.Requests, proxy)
	}
}

// slot has the lines of 10 seconds.
type slot struct {
	index int64 // Unix time divided by slotSeconds
	*Totals
}

func (l *Log) placeOf(index int64) *slot { return &l.slots[uint64(index)%recentSlots] }

// totalsAt returns the totals to which a line adds: those of the log and, unless a later one has replaced it, those of its slot.
// The result is valid until the next call.
func (l *Log) totalsAt(at time.Time) []*Totals {
	index := max(0, at.Unix()/slotSeconds)
	s := l.placeOf(index)
	switch {
	case s.Totals == nil:
		*s = slot{index, newTotals()}
	case s.index < index:
		clear(s.Pushes)
		clear(s.Requests)
		*s.Totals = Totals{Pushes: s.Pushes, Requests: s.Requests}
		s.index = index
	}
	l.current = append(l.current[:0], &l.Totals)
	if s.index == index {
		l.current = append(l.current, s.Totals)
	}
	return l.current
}

// Period is a part of a log.
type Period struct {
	*Totals
	Coverage
	Start time.Time
}

// Whole returns the complete log as one period. Like Slots and Split, it requires a log that passes Check.
func (l *Log) Whole() Period { return Period{&l.Totals, l.Coverage(), l.span().first} }

// Slots returns the last 30 minutes in periods of 10 seconds, oldest first. It omits the periods that the log does not cover.
func (l *Log) Slots() (slots []Period) {
	span, runs := l.span(), l.coveredRuns()
	last := span.last.Unix() / slotSeconds
	for index := max(0, span.first.Unix()/slotSeconds, last-recentSlots+1); index <= last; index++ {
		start := time.Unix(index*slotSeconds, 0)
		p := Period{&Totals{}, coverageOf(runs, period{start, start.Add(slotSeconds * time.Second)}), start}
		s := l.placeOf(index)
		hasLines := s.Totals != nil && s.index == index
		if hasLines {
			p.Totals = s.Totals
		}
		if hasLines || p.PodSeconds > 0 {
			slots = append(slots, p)
		}
	}
	return slots
}

// Split divides the log at the start of one of its Slots.
func (l *Log) Split(at time.Time) (earlier, recent Period) {
	span, runs := l.span(), l.coveredRuns()
	earlier = Period{newTotals(), coverageOf(runs, period{span.first, at}), span.first}
	recent = Period{newTotals(), coverageOf(runs, period{at, span.last}), at}
	for _, s := range l.slots {
		if s.Totals != nil && s.index >= at.Unix()/slotSeconds {
			recent.add(s.Totals, 1)
		}
	}
	earlier.add(&l.Totals, 1)
	earlier.add(recent.Totals, -1)
	for _, p := range []*Period{&earlier, &recent} {
		if p.samples > 0 { // proxies can have moved between the istiod pods
			p.ProxySeconds = p.PodSeconds * float64(p.proxies) / float64(p.samples)
		}
	}
	return earlier, recent
}
