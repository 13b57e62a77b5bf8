package traffic

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// FileWindow is the period that one file covers.
type FileWindow struct {
	File   string
	Length time.Duration // 0 if the file does not show it
	// Cluster has the labels of the cluster that limits Length, if the file has more data for another cluster. Only WindowsOf sets it.
	Cluster string
}

// Windows returns the period of each file, in the order of the input.
func (s *Seen) Windows() []FileWindow { return s.windows }

// cover records a period for the file that is being read.
func (s *Seen) cover(length time.Duration) {
	w := &s.windows[len(s.windows)-1]
	w.Length = max(w.Length, length)
}

// datedRecord is a series of an export that counts the days on which each series has samples.
type datedRecord struct {
	Record
	window  int // index in Seen.windows
	cluster string
	length  time.Duration
}

// clusterOf returns the label matchers that identify a series' cluster in a shared store.
func clusterOf(labels map[string]string) string {
	var matchers []string
	for _, name := range []string{"cluster", "source_cluster"} {
		if value := labels[name]; value != "" {
			matchers = append(matchers, fmt.Sprintf("%s=%q", name, value))
		}
	}
	return strings.Join(matchers, ",")
}

// WindowsOf is like Windows, but counts only the days on which the clients of one mesh reported traffic, if a file shows those days.
// If several clusters have matching records, any of them might be that mesh, so the shortest period applies.
func (s *Seen) WindowsOf(inMesh func(Record) bool) []FileWindow {
	lengths := map[int]map[string]time.Duration{} // by window and cluster
	for i := range s.dated {
		r := &s.dated[i]
		if lengths[r.window] == nil {
			lengths[r.window] = map[string]time.Duration{}
		}
		if !r.DestinationOnly && inMesh(r.Record) {
			lengths[r.window][r.cluster] = max(lengths[r.window][r.cluster], r.length)
		}
	}
	windows := slices.Clone(s.windows)
	for i, byCluster := range lengths {
		w := &windows[i]
		w.Length = 24 * time.Hour // the shortest period that an export can show; 0 would mean unknown
		for _, length := range byCluster {
			w.Length = max(w.Length, length)
		}
		for _, cluster := range slices.Sorted(maps.Keys(byCluster)) {
			if byCluster[cluster] < w.Length {
				w.Length, w.Cluster = byCluster[cluster], cluster
			}
		}
	}
	return windows
}
