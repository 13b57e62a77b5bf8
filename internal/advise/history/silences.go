package history

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/series"
)

// stale is for how long Prometheus goes on with a value that it missed (its
// --query.lookback-delta), in milliseconds.
const stale = 5 * 60_000

// silence is a time in which a pod has no value of connections.
type silence struct {
	pod           *pod
	from, to      int64   // the last value before and the next; where none follows, the end of all series
	before, after float64 // after: -1 where none follows
}

// silences tells pods that were gone for a time, or ended, from those of which values are missing
// only: such a pod keeps the number that it had.
func (h *history) silences() {
	times := h.times(Connections)
	if len(times) == 0 {
		return
	}
	end := times[len(times)-1]
	var list []silence
	for _, p := range h.pods {
		t := p.tracks[Connections]
		for i := 1; i < len(t); i++ {
			if h.long(t[i].Time - t[i-1].Time) {
				list = append(list, silence{p, t[i-1].Time, t[i].Time, t[i-1].Value, t[i].Value})
			}
		}
		if len(t) == 0 {
			continue
		}
		if last := t[len(t)-1]; end-last.Time >= h.step || h.long(h.last-end) {
			list = append(list, silence{p, last.Time, h.last, last.Value, -1})
		} else if last.Time < end {
			p.tracks[Connections] = append(t, series.Point{Time: end, Value: last.Value})
		}
	}
	slices.SortStableFunc(list, func(a, b silence) int { return cmp.Compare(a.from, b.from) })
	var missed []silence
	for len(list) > 0 {
		together := slices.IndexFunc(list, func(s silence) bool { return s.from >= list[0].from+h.step })
		if together < 0 {
			together = len(list)
		}
		missed = append(missed, h.judge(list[:together], times)...)
		list = list[together:]
	}
	h.missed(missed, end)
}

// long says whether a time is longer than that from one value to the next. Scrapes of raw samples
// are not on time.
func (h *history) long(time int64) bool { return 2*time > 3*h.step }

// judge finds which of the pods that fell silent together were gone, and returns the others. They
// were if they came back with few connections, if the other pods got theirs, if their containers
// began anew, or where they are not there after five minutes in which others are.
func (h *history) judge(list []silence, times []int64) (missed []silence) {
	lost := 0.0
	for _, s := range list {
		lost += s.before
	}
	const few = 16 // connections, that may come and go by chance
	taken := lost >= few && h.gained(list, times) >= lost/2
	for _, s := range list {
		fell := s.after >= 0 && s.after <= s.before/2 && s.before-s.after > 2*math.Sqrt(s.before)
		ended := s.after < 0 && times[len(times)-1]-s.from >= stale
		same := s.after > 0.8*s.before // whoever begins anew has few
		if taken && !same || fell || ended || s.pod.restarted(s.from, s.to) {
			s.pod.away = append(s.pod.away, s)
		} else {
			missed = append(missed, s)
		}
	}
	return missed
}

// gained is how many connections the other pods got at the most, within five minutes or until one
// of the silent is back.
func (h *history) gained(list []silence, times []int64) float64 {
	from, to := list[len(list)-1].from, list[0].from+stale
	for _, s := range list {
		if s.after >= 0 {
			to = min(to, s.to-1)
		}
	}
	most := 0.0
	first, _ := slices.BinarySearch(times, from+1)
	for _, at := range times[first:] {
		if at > to {
			break
		}
		sum := 0.0
		for _, p := range h.pods {
			if slices.ContainsFunc(list, func(s silence) bool { return s.pod == p }) {
				continue
			}
			t := p.tracks[Connections]
			now, ok := t.at(at)
			before, known := t.at(from)
			if !known && len(t) > 0 && t[0].Time < times[0]+h.step { // it is no new one: the series are short
				before = t[0].Value
			}
			if ok {
				sum += now - before
			}
		}
		most = max(most, sum)
	}
	return most
}

// restarted says whether the pod's container began anew: its memory fell to less than a half, or
// Kubernetes counted it.
func (p *pod) restarted(from, to int64) bool {
	changed := func(what string, anew func(before, value float64) bool) bool {
		t := p.tracks[what]
		before, _ := slices.BinarySearchFunc(t, from+1, func(p series.Point, time int64) int { return cmp.Compare(p.Time, time) })
		return before > 0 && slices.ContainsFunc(t[before:], func(at series.Point) bool { return at.Time <= to && anew(t[before-1].Value, at.Value) })
	}
	return changed(Memory, func(before, value float64) bool { return value < before/2 }) ||
		changed(Restarts, func(before, value float64) bool { return value > before })
}

// missed has pods go on with what they had, and says so of those that were silent for long or at
// the end, while others were not.
func (h *history) missed(list []silence, end int64) {
	var last []*pod
	for _, s := range list {
		if s.after < 0 && s.from < end {
			s.pod.tracks[Connections] = append(s.pod.tracks[Connections], series.Point{Time: end, Value: s.before})
			if end-s.from >= h.step {
				last = append(last, s.pod)
			}
		}
	}
	if len(last) > 0 {
		h.gap(fmt.Sprintf("the connection metrics of %s stop before the end of the exported period. No other istiod pod gained connections, "+
			"so the analysis assumes that Prometheus missed scrapes and that istiod kept running",
			names(last)))
	}
}

func names(pods []*pod) string {
	if len(pods) == 1 {
		return pods[0].name
	}
	return fmt.Sprintf("%s (and %d more)", pods[0].name, len(pods)-1)
}

// stepOf is the usual time from one value of a pod's connections to the next.
func stepOf(pods []*pod) int64 {
	var all []int64
	for _, p := range pods {
		t := p.tracks[Connections]
		for i := 1; i < len(t); i++ {
			all = append(all, t[i].Time-t[i-1].Time)
		}
	}
	if len(all) == 0 {
		return stale
	}
	slices.Sort(all)
	return all[len(all)/2]
}

// shortest is how long nobody has to be served to be told, in milliseconds: proxies go on meanwhile.
const shortest = 60_000

// outage finds the times in which no pod had connections, and the longest of which that is
// not known: pods have about as many afterwards, as after missed scrapes, and after a crash of all.
func (h *history) outage() {
	var times []int64 // with connections
	for _, p := range h.pods {
		for _, at := range p.tracks[Connections] {
			if at.Value > 0 {
				times = append(times, at.Time)
			}
		}
	}
	slices.Sort(times)
	times = append(times, h.last)
	for i := 1; i < len(times); i++ {
		from, to := times[i-1], times[i]
		if !h.long(to-from) || to-from < shortest {
			continue
		}
		into, maybe := &h.out.Outage, slices.ContainsFunc(h.pods, func(p *pod) bool { return p.maybe(from, to) })
		if maybe {
			into = &h.out.Unknown
		} else {
			if h.out.Outages == nil {
				h.out.Outages = &result.Outages{}
			}
			h.out.Outages.Times, h.out.Outages.Seconds = h.out.Outages.Times+1, h.out.Outages.Seconds+int((to-from)/1000)
		}
		if *into != nil && to-from <= (*into).To.Sub((*into).From).Milliseconds() {
			continue
		}
		*into = &result.Span{From: moment(from), To: moment(to)}
		if maybe {
			h.out.Unscraped = slices.ContainsFunc(h.pods, func(p *pod) bool { return p.maybe(from, to) && p.went(from, to) })
		}
	}
}

// went says whether other series have the pod's container between two times. Had it begun anew, the
// pod would be gone.
func (p *pod) went(from, to int64) bool {
	return slices.ContainsFunc([]string{Memory, Restarts}, func(what string) bool {
		return slices.ContainsFunc(p.tracks[what], func(at series.Point) bool { return from < at.Time && at.Time < to })
	})
}

// maybe says whether the pod may have had connections between two times: it had some before, and
// there is no value.
func (p *pod) maybe(from, to int64) bool {
	t := p.tracks[Connections]
	before, _ := slices.BinarySearchFunc(t, to, func(p series.Point, time int64) int { return cmp.Compare(p.Time, time) })
	return before > 0 && (before < len(t) || t[before-1].Time >= from) && t[before-1].Value > 0 && !p.gone(from+1)
}

// gone says whether the pod had no connections at a time.
func (p *pod) gone(at int64) bool {
	return slices.ContainsFunc(p.away, func(s silence) bool { return s.from < at && at < s.to })
}
