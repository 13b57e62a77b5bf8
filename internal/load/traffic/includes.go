package traffic

import (
	"slices"
)

// Includes reports whether the data has every client, destination and request of other data, whatever their dates.
func (s *Seen) Includes(other *Seen) bool {
	for key, i := range other.distinct {
		own, isKnown := s.distinct[key]
		if !isKnown || !s.records[own].includes(&other.records[i]) {
			return false
		}
	}
	for key, requests := range other.requests {
		for request := range requests {
			if !s.requests[key][request] && !s.requests[key][Request{}] {
				return false
			}
		}
	}
	for host := range other.inbound {
		if _, isKnown := s.inbound[host]; !isKnown {
			return false
		}
	}
	return true
}

// includes compares the details of a record that can decide a verdict.
func (r *Record) includes(other *Record) bool {
	for _, wanted := range other.sightings {
		isSame := func(seen sighting) bool {
			return seen.protocol == wanted.protocol && seen.security == wanted.security && (!r.unrouted || seen.server == wanted.server)
		}
		if !slices.ContainsFunc(r.sightings, isSame) {
			return false
		}
	}
	return true
}
