package history

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/advise/series"
)

// pod is what the series tell of one pod.
type pod struct {
	name   string
	group  string           // the cluster and namespace that its series name; empty: none
	tracks map[string]track // by what they are of
	parts  map[string]track // of its connections, by the version of the proxies
	away   []silence        // times in which it had no connections, and no value of them
	began  []int64          // when its container started, as far as that was seen
}

// track is one value over time.
type track []series.Point

// podsOf puts together what is of the same pod, and makes rates of counters.
func podsOf(list []taken) []*pod {
	byName := map[string]*pod{}
	var out []*pod
	for _, t := range list {
		if t.why != "" {
			continue
		}
		p := byName[t.pod]
		if p == nil {
			p = &pod{name: t.pod, group: t.group, tracks: map[string]track{}, parts: map[string]track{}}
			byName[t.pod], out = p, append(out, p)
		}
		points := track(t.points)
		if t.counter {
			points = p.rate(points)
		}
		into, key := p.tracks, t.what
		if t.what == Connections {
			into, key, p.group = p.parts, t.version, max(p.group, t.group) // of several jobs one may not tell it
		}
		into[key] = into[key].with(points)
	}
	slices.SortFunc(out, func(a, b *pod) int { return cmp.Compare(a.name, b.name) })
	for _, p := range out {
		p.finish()
	}
	return out
}

// finish adds up the pod's connections, makes the part of throttled periods of counters, and
// notes the pod's first moment.
func (p *pod) finish() {
	if len(p.parts) > 0 {
		all := p.parts[""] // of one job, and perhaps of another by version
		delete(p.parts, "")
		p.tracks[Connections] = all.with(total(slices.Collect(maps.Values(p.parts))))
	}
	for _, at := range p.tracks[throttledPeriods] {
		if all, ok := p.tracks[periods].at(at.Time); ok && all > 0 {
			p.tracks[Throttled] = append(p.tracks[Throttled], series.Point{Time: at.Time, Value: min(at.Value/all, 1)})
		}
	}
	first := int64(0)
	for _, t := range p.tracks {
		if len(t) > 0 && (first == 0 || t[0].Time < first) {
			first = t[0].Time
		}
	}
	p.began = append(p.began, first)
	for i, t := 1, p.tracks[Restarts]; i < len(t); i++ {
		if t[i].Value > t[i-1].Value {
			p.began = append(p.began, t[i].Time)
		}
	}
	slices.Sort(p.began)
}

// start is when the container that ran at a time began, or was first seen.
func (p *pod) start(at int64) int64 {
	i, _ := slices.BinarySearch(p.began, at+1)
	return p.began[max(i-1, 0)]
}

// rate is by how much a counter grew in a second up to each point. It begins anew
// with its container.
func (p *pod) rate(counter track) track {
	var out track
	p.began = append(p.began, counter[0].Time)
	for i := 1; i < len(counter); i++ {
		a, b := counter[i-1], counter[i]
		if b.Value < a.Value {
			p.began = append(p.began, b.Time)
			continue
		}
		out = append(out, series.Point{Time: b.Time, Value: 1000 * (b.Value - a.Value) / float64(b.Time-a.Time)})
	}
	return out
}

// starting is for how long a container that started reads the whole mesh, and is not judged by it.
const starting = 5 * 60_000 // milliseconds

// young says whether a container started in the five minutes before. What began with
// the series may be older.
func (p *pod) young(at, first int64) bool {
	return slices.ContainsFunc(p.began, func(began int64) bool { return began > first && at >= began && at-began < starting })
}

// total is the sum of tracks at each time that any of them has.
func total(parts []track) track {
	if len(parts) == 1 {
		return parts[0]
	}
	var times []int64
	for _, t := range parts {
		for _, p := range t {
			times = append(times, p.Time)
		}
	}
	slices.Sort(times)
	var out track
	for _, time := range slices.Compact(times) {
		sum := 0.0
		for _, t := range parts {
			value, _ := t.at(time)
			sum += value
		}
		out = append(out, series.Point{Time: time, Value: sum})
	}
	return out
}

// with is the track with other points. Of two at the same time the higher counts: two jobs
// scraped the same pod.
func (t track) with(other track) track {
	out := make(track, 0, len(t)+len(other))
	for len(t) > 0 && len(other) > 0 {
		switch a, b := t[0], other[0]; {
		case a.Time < b.Time:
			out, t = append(out, a), t[1:]
		case a.Time > b.Time:
			out, other = append(out, b), other[1:]
		default:
			b.Value = max(a.Value, b.Value)
			out, t, other = append(out, b), t[1:], other[1:]
		}
	}
	return append(append(out, t...), other...)
}

// at is the value at a time, or the last before it if there is a later one: scrapes are missed.
func (t track) at(time int64) (float64, bool) {
	i, exact := slices.BinarySearchFunc(t, time, func(p series.Point, time int64) int { return cmp.Compare(p.Time, time) })
	switch {
	case exact:
		return t[i].Value, true
	case i == 0 || i == len(t):
		return 0, false
	}
	return t[i-1].Value, true
}
