package history

import (
	"math"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/series"
)

// restarts counts those of containers, as Kubernetes does.
func (h *history) restarts() {
	r, most, first, last := result.Restarts{}, 0, int64(math.MaxInt64), int64(0)
	for _, p := range h.pods {
		all := 0
		for i, at := range p.tracks[Restarts] {
			h.out.Restarts = &r
			before := 0.0
			switch {
			case i > 0:
				before = p.tracks[Restarts][i-1].Value
			case at.Time == h.first || !p.young(at.Time, h.first): // they may be old
				before = at.Value
			}
			if many := int(at.Value - before); many > 0 {
				all, first, last = all+many, min(first, at.Time), max(last, at.Time)
			}
		}
		if all > 0 {
			r.Times, r.Pods, r.From, r.To = r.Times+all, r.Pods+1, moment(first), moment(last)
		}
		if all > most {
			most, r.Pod = all, p.name
		}
	}
}

// killed finds pods whose containers were killed for their memory. What stands from the beginning on
// may be older, unless they restarted since.
func (h *history) killed() {
	for _, p := range h.pods {
		t := p.tracks[OOMKilled]
		i := slices.IndexFunc(t, func(at series.Point) bool { return at.Value > 0 })
		if i < 0 || t[i].Time == h.first && !p.restarted(h.first, h.last) {
			continue
		}
		if h.out.Killed == nil {
			h.out.Killed = &result.Killed{Pod: p.name, Time: moment(t[i].Time)}
		}
		k := h.out.Killed
		if k.Pods++; moment(t[i].Time).Before(k.Time) {
			k.Pod, k.Time = p.name, moment(t[i].Time)
		}
	}
}

// changes counts how often a value changed up to each point.
func changes(points []series.Point) []series.Point {
	out := slices.Clone(points)
	for i := range out {
		if out[i].Value = 0; i > 0 {
			out[i].Value = out[i-1].Value
			if points[i].Value != points[i-1].Value {
				out[i].Value++
			}
		}
	}
	return out
}
