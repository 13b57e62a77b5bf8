package traffic

import (
	"maps"
	"slices"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// FileWindow is the period that one file covers. For the period of a client, see Coverage.
type FileWindow struct {
	File   string
	Length time.Duration // 0 if the file does not show it
	// Cluster has the labels of the cluster that limits Length, if the file has more data for another cluster. Only WindowsOf sets it.
	Cluster string
}

// Windows returns the period of each file, in the order of the input.
func (s *Seen) Windows() (windows []FileWindow) {
	for _, file := range s.sources {
		windows = append(windows, file.FileWindow)
	}
	return windows
}

// WindowsOf is like Windows, but counts only the days on which the clients of one mesh reported traffic, if a file shows those days.
// If several clusters have matching records, any of them might be that mesh, so the shortest period applies.
func (s *Seen) WindowsOf(inMesh func(Record) bool) []FileWindow {
	windows := s.Windows()
	for i, file := range s.sources {
		if file.Length == 0 || !file.period.isUnknown() {
			continue
		}
		w := &windows[i]
		w.Length = min(w.Length, timeline.Day) // the shortest period that an export can show; 0 would mean unknown
		byCluster := map[string]time.Duration{}
		for _, r := range s.records {
			for _, seen := range r.sightings {
				if seen.source == file && !r.DestinationOnly && inMesh(r) {
					byCluster[seen.cluster] = max(byCluster[seen.cluster], seen.period.undated, seen.period.dates.Length())
					w.Length = max(w.Length, byCluster[seen.cluster])
				}
			}
		}
		for _, cluster := range slices.Sorted(maps.Keys(byCluster)) {
			if byCluster[cluster] < w.Length {
				w.Length = byCluster[cluster]
				w.Cluster = cluster
			}
		}
	}
	return windows
}

// End returns the end of the newest metrics, or the zero time if they have no dates.
func (s *Seen) End() (end time.Time) {
	for i := range s.records {
		for _, seen := range s.records[i].sightings {
			if last := seen.period.dates.End(); seen.source.format == metricsFormat && last.After(end) {
				end = last
			}
		}
	}
	return end
}

// LoggedPeriod returns the time that the access logs span for a proxy, without one of the files.
// A log of only passthrough traffic has no lines while nothing fails, so the lines of all clients count for it.
func (c *Coverage) LoggedPeriod(p *mesh.Proxy, except string) time.Duration {
	dates := c.periods[coverageKey{logFormat, workloadOf(p)}].in("").dates
	if dates.IsZero() {
		for _, file := range c.seen.sources {
			if file.format == logFormat && file.File != except && !file.expired {
				dates = dates.Union(file.period.dates)
			}
		}
	}
	return dates.End().Sub(dates.Start())
}
