package history

import (
	"cmp"
	"math"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/series"
)

const quarter = 15 * 60_000 // milliseconds

// quarters tells reconnects by age from those that were forced, a quarter of an hour after
// the other, and when variation, throttling and memory were highest.
func (h *history) quarters() {
	for from := h.first / quarter * quarter; from <= h.last; from += quarter {
		h.out.Quarters = append(h.out.Quarters, result.Quarter{From: moment(from)})
	}
	in := func(at int64) *result.Quarter { return &h.out.Quarters[at/quarter-h.first/quarter] }
	for _, p := range h.pods {
		for _, at := range p.tracks[Throttled] {
			if q := in(at.Time); !p.young(at.Time, h.first) {
				q.Throttled = highest(q.Throttled, at.Value)
			}
		}
		for _, at := range p.tracks[Memory] {
			q := in(at.Time)
			q.Memory = highest(q.Memory, int64(at.Value))
		}
	}
	h.circulation(in)
}

func highest[T int64 | float64](have *T, value T) *T {
	if have != nil && *have >= value {
		return have
	}
	return &value
}

// circulation fills in what became of connections.
func (h *history) circulation(in func(at int64) *result.Quarter) {
	times := h.times(Connections)
	if len(times) == 0 {
		return
	}
	age := float64(h.settings.ConnectionAge.Value) * 1000
	h.hidden(age)
	for _, at := range times {
		q := in(at)
		if q.Connections == nil {
			q.Connections = &result.Circulation{}
		}
		c, now := q.Connections, h.spread(at)
		c.Pods, c.Number, c.Variation = max(c.Pods, now.pods), now.connections, max(c.Variation, now.Variation)
		if age > 0 {
			c.ByAge = int(float64(c.Number) * quarter / age)
		}
	}
	var ended []loss
	for _, p := range h.pods {
		for _, l := range h.losses(p, times[len(times)-1], age) {
			c := in(l.at).Connections
			c.Forced += int(l.connections)
			if l.nearlyAll {
				c.Ended++
				ended = append(ended, l)
			}
		}
	}
	h.ended(ended)
}

// ended finds the quarter of an hour, from any minute on, in which most pods lost nearly all
// their connections.
func (h *history) ended(list []loss) {
	slices.SortFunc(list, func(a, b loss) int { return cmp.Compare(a.at, b.at) })
	for first, from := range list {
		e := result.Ended{From: moment(from.at), Pod: from.pod}
		pods, alive := map[string]bool{}, map[string]bool{}
		for _, l := range list[first:] {
			if l.at-from.at >= quarter {
				break
			}
			e.To, e.Times, e.Connections = moment(l.at), e.Times+1, e.Connections+int(l.connections)
			pods[l.pod] = true
			if l.goesOn {
				alive[l.pod] = true
			}
		}
		e.Pods, e.Alive = len(pods), len(alive)
		if h.out.Ended == nil || e.Times > h.out.Ended.Times {
			h.out.Ended = &e
		}
	}
	if e := h.out.Ended; e != nil {
		all := map[string]bool{}
		for _, l := range list {
			all[l.pod] = true
		}
		e.AllTimes, e.AllPods = len(list), len(all)
	}
}

// loss is of connections that a pod lost at once.
type loss struct {
	pod         string
	at          int64
	connections float64
	nearlyAll   bool
	goesOn      bool // the pod is there long after
}

// losses are those that the age of connections, in milliseconds, does not explain; end is the last
// time at which any pod had a number.
func (h *history) losses(p *pod, end int64, age float64) []loss {
	var out []loss
	list, since := p.tracks[Connections], 0 // with it the connections began that there may be
	for i := 1; i < len(list); i++ {
		a, b := list[i-1], list[i]
		if p.gone(a.Time + 1) {
			since = i
			continue
		}
		long := float64(b.Time - a.Time)
		most := list[since:i].most(a.Time - int64(together*age))
		expected := most * byAge(long, together*age)
		chance := 2 + 3*math.Sqrt(expected) // as many may end and come back
		if began := a.Time - int64((1+together/2)*age); age > 0 && began >= h.first {
			expected = min(expected, most*byAge(long, age)+list[:i].rise(began, b.Time-int64((1-together/2)*age)))
		}
		if lost := a.Value - b.Value; lost > expected+chance {
			last := list[len(list)-1].Time
			anew := 1.0 // less the part that it got back since
			if age > 0 {
				anew = max(1-long/age, 0)
			}
			l := loss{p.name, b.Time, lost, lost > 0.9*anew*a.Value, last == end || last-b.Time >= stale}
			if out = append(out, l); l.nearlyAll {
				since = i
			}
		}
	}
	for _, s := range p.away {
		if s.before > 0 {
			out = append(out, loss{p.name, s.from, s.before, true, s.after >= 0})
		}
	}
	return out
}

// hidden finds for how long a restart between two values cannot be told from connections that end
// at their age, as a pod loses no more, less what it gets back: until series tell how many began
// together, or for ever.
func (h *history) hidden(age float64) {
	const clearly = 0.15 // of its connections
	step := float64(h.step)
	shown := func(together float64) bool { return age == 0 || 1-step/age-byAge(step, together*age) >= clearly }
	until := min(h.last, h.first+int64((1+together/2)*age))
	switch {
	case shown(together):
		return
	case !shown(1):
		until = h.last
	}
	h.out.Hidden = &result.Span{From: moment(h.first), To: moment(until)}
}

// most is the highest value since a time; the last counts in any case.
func (t track) most(since int64) float64 {
	most := t[len(t)-1].Value
	for i := len(t) - 1; i >= 0 && t[i].Time >= since; i-- {
		most = max(most, t[i].Value)
	}
	return most
}

// together is the part of their age in which connections end that began together: gRPC
// varies it by 10 % (internal/transport/http2_server.go).
const together = 0.2

// byAge is the part of a pod's connections that may end in so long at the most, of those that end
// within a time: at their age, or as the proxies do, for which one in twenty is granted.
func byAge(long, within float64) float64 {
	if within == 0 {
		return 0.05
	}
	return min(max(long/within, 0.05), 1)
}

// rise is by how much it grew between two times at the most: so many connections began together.
func (t track) rise(from, to int64) float64 {
	least, _ := t.at(from)
	rise := 0.0
	first, _ := slices.BinarySearchFunc(t, from, func(p series.Point, time int64) int { return cmp.Compare(p.Time, time) })
	for _, p := range t[first:] {
		if p.Time > to {
			break
		}
		least = min(least, p.Value)
		rise = max(rise, p.Value-least)
	}
	return rise
}
