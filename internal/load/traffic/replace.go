package traffic

import "maps"

// ReplaceHosts renames the destinations, and merges the records that become equal. Call it before Attribute.
func (s *Seen) ReplaceHosts(replace func(host string) string) {
	for i := range s.records {
		s.records[i].Host = replace(s.records[i].Host)
	}
	for i := range s.ended {
		s.ended[i].Host = replace(s.ended[i].Host)
	}
	for i := range s.mightRecur {
		s.mightRecur[i].Host = replace(s.mightRecur[i].Host)
	}
	requests := map[clientDestination]map[Request]bool{}
	for key, own := range s.requests {
		key.to.host = replace(key.to.host)
		maps.Copy(own, requests[key])
		requests[key] = own
	}
	s.requests = requests
	s.setRecords(s.records)
}

// setRecords replaces all records, and indexes them again.
func (s *Seen) setRecords(records []Record) {
	s.records = nil
	s.distinct = nil
	s.byClient = nil
	s.hosts = nil
	s.coverage = nil
	for _, r := range records {
		sightings := r.sightings
		r.sightings = nil
		for _, seen := range sightings {
			s.store(r, seen)
		}
	}
}
