// Package contribution adds up the bytes that routes, policies and patches contribute to an xDS resource.
package contribution

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Sum merges the contributions of one resource to one host. The zero value is ready to use.
type Sum struct {
	List      []result.Contribution
	positions map[result.Contribution]int
}

// Add adds a contribution.
func (s *Sum) Add(c result.Contribution) {
	key := result.Contribution{Object: c.Object, Host: c.Host}
	i, found := s.positions[key]
	if !found {
		if s.positions == nil {
			s.positions = map[result.Contribution]int{}
		}
		i = len(s.List)
		s.positions[key], s.List = i, append(s.List, key)
	}
	s.List[i].Bytes += c.Bytes
	s.List[i].Count += c.Count
}

// Scale returns a copy of the list for a host, with sizes in the same proportions that add up to total.
// It returns nil unless total is positive.
func Scale(list []result.Contribution, host string, total int64) []result.Contribution {
	if total <= 0 {
		return nil
	}
	var weight int64
	for i := range list {
		weight += list[i].Bytes
	}
	out := slices.Clone(list)
	for i := range out {
		out[i].Host, out[i].Bytes = host, total*list[i].Bytes/max(weight, 1)
		total, weight = total-out[i].Bytes, weight-list[i].Bytes
	}
	return out
}
