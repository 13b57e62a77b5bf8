package history

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/internal/advise/series"
)

// empty gives pods 0 connections that other series know and that of connections does not yet, or
// never: istiod has none of pilot_xds before its first connection (pilot/pkg/xds/monitoring.go).
// It needs another pod of the same Deployment that both know.
func (h *history) empty() {
	times := h.times(Connections)
	if len(times) == 0 {
		return
	}
	like := map[string]*pod{} // by ReplicaSet and by Deployment
	for _, p := range h.pods {
		if _, _, runs := p.runs(); runs && len(p.tracks[Connections]) > 0 {
			set, deployment := owners(p.name)
			like[set], like[deployment] = p, p
		}
	}
	var never []*pod
	for _, p := range h.pods {
		own := p.tracks[Connections]
		set, deployment := owners(p.name)
		other := like[set]
		if other == nil {
			other = like[deployment]
		}
		first, last, runs := p.runs()
		first = max(first, times[0])
		switch {
		case other == nil || !runs:
		case len(own) == 0:
			if p.tracks[Connections] = zeros(times, first, last); len(p.tracks[Connections]) > 0 {
				p.group, never = other.group, append(never, p)
			}
		case h.long(own[0].Time-first) && own[0].Value < h.share(own[0].Time)/2: // with more it was there, and scrapes are missing
			p.tracks[Connections] = append(zeros(times, first, own[0].Time-1), own...)
		}
	}
	if len(never) > 0 {
		h.gap(fmt.Sprintf("%s is missing from the exported pilot_xds metrics and is treated as having no proxy connections", names(never)))
	}
}

// zeros is a track with 0 at each of the times between two, which count.
func zeros(times []int64, from, to int64) track {
	var out track
	for _, at := range times {
		if at >= from && at <= to {
			out = append(out, series.Point{Time: at})
		}
	}
	return out
}

// owners are the ReplicaSet and the Deployment that a pod's name tells; empty: none, as of an
// address.
func owners(pod string) (set, deployment string) {
	found := ofDeployment.FindStringSubmatch(pod)
	if found == nil || found[0] != pod {
		return "", ""
	}
	return pod[:len(pod)-len("-xxxxx")], found[1]
}

// runs is when the pod used memory or processors.
func (p *pod) runs() (first, last int64, ok bool) {
	for _, what := range []string{Memory, CPU} {
		if t := p.tracks[what]; len(t) > 0 {
			if !ok || t[0].Time < first {
				first = t[0].Time
			}
			last, ok = max(last, t[len(t)-1].Time), true
		}
	}
	return first, last, ok
}

// share is the mean of the pods' connections at a time.
func (h *history) share(at int64) float64 {
	all, many := 0.0, 0.0
	for _, p := range h.pods {
		if n, ok := p.tracks[Connections].at(at); ok {
			all, many = all+n, many+1
		}
	}
	return all / max(many, 1)
}
