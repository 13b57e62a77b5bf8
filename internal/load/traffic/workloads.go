package traffic

import (
	"slices"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// Workloads returns the possible names of the clients and of the other proxies that reported, as "namespace/name".
// A name can be repeated. s can be nil.
func (s *Seen) Workloads() []string {
	if s == nil {
		return nil
	}
	return s.workloadsAfter(time.Time{})
}

// RecentWorkloads is like Workloads, but omits those whose dates end before the last day of the metrics.
func (s *Seen) RecentWorkloads() []string {
	if s == nil {
		return nil
	}
	return s.workloadsAfter(s.End().Add(-timeline.Day))
}

func (s *Seen) workloadsAfter(start time.Time) (names []string) {
	hasEnded := func(p period) bool { return !p.dates.IsZero() && !p.dates.End().After(start) }
	add := func(namespace string, workloads []string) {
		for _, name := range workloads {
			names = append(names, namespace+"/"+name)
		}
	}
	for i := range s.records {
		r := &s.records[i]
		if slices.ContainsFunc(r.sightings, func(seen sighting) bool { return !hasEnded(seen.period) }) {
			add(r.Namespace, r.Workloads)
		}
	}
	for i := range s.sources {
		for _, proxy := range s.sources[i].proxies {
			if !hasEnded(proxy.period) {
				add(proxy.namespace, proxy.workloads)
			}
		}
	}
	return names
}
