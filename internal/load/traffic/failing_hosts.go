package traffic

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
)

// failingHosts searches the failures once for each destination, because many absent clients have the same few destinations.
// With 360 nodes, that saves about 1% of a CPU profile of the diff of suggested Sidecars.
type failingHosts struct {
	failures []excused
	known    map[reachKey][]string
}

// reachKey holds all that Seen.reachTest reads of a record.
type reachKey struct {
	namespace, names string
	port             int
	passthrough      bool
}

// reachedBy returns the full names of the failing hosts that a record can reach. The caller can append to them.
func (f failingHosts) reachedBy(s *Seen, position int) []string {
	r := &s.records[position]
	key := reachKey{r.Namespace, strings.Join(s.hosts[position], " "), r.Port, r.Passthrough}
	hosts, isKnown := f.known[key]
	if isKnown && !edits.NoShortcuts {
		return hosts
	}
	hosts = nil
	reaches := s.reachTest(position, r.Namespace)
	for i := range f.failures {
		for j, host := range f.failures[i].hosts {
			if reaches(host) {
				hosts = append(hosts, f.failures[i].fullName(j))
			}
		}
	}
	f.known[key] = slices.Clip(hosts)
	return f.known[key]
}
