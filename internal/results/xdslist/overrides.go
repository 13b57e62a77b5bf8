package xdslist

import (
	"iter"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// IsLong reports whether a resource has so many SharedParts that reading them again costs more than a cache entry.
func IsLong(r *result.Resource) bool { return len(r.SharedParts) >= 16 }

// PartSegments is like Segments, for the SharedParts of resources. A summary can also depend on the name of the resource.
// The zero value is ready to use.
type PartSegments[V any] struct {
	byName map[string]*Segments[*result.Part, V]
}

// Of yields the summaries of a resource's SharedParts in order, with their positions. It ignores overrides.
func (s *PartSegments[V]) Of(r *result.Resource, summarize func([]*result.Part) V) iter.Seq2[int, V] {
	if s.byName == nil {
		s.byName = map[string]*Segments[*result.Part, V]{}
	}
	if s.byName[r.Name] == nil {
		s.byName[r.Name] = &Segments[*result.Part, V]{}
	}
	return s.byName[r.Name].Of(r.SharedParts, summarize)
}

// Filter selects the parts of many resources. It tests a list that they share only once, and then only their overrides.
// The zero value is ready to use.
type Filter struct {
	positions map[namedList][]int
	segments  PartSegments[[]int]
}

type namedList struct {
	resource string
	parts    PartsKey
}

// Select returns the parts that pass a test, in order. The test must be the same for all resources of one name.
func (f *Filter) Select(r *result.Resource, test func(*result.Part) bool) (parts []*result.Part) {
	key := namedList{r.Name, KeyOfParts(r)}
	positions, known := f.positions[key]
	if !known {
		positions = f.selectListed(r, test)
	}
	if !known && IsLong(r) {
		if f.positions == nil {
			f.positions = map[namedList][]int{}
		}
		f.positions[key] = positions
	}
	for _, override := range r.Overrides {
		for len(positions) > 0 && positions[0] <= override.Position {
			if positions[0] < override.Position {
				parts = append(parts, r.PartAt(positions[0]))
			}
			positions = positions[1:]
		}
		if test(override.Part) {
			parts = append(parts, override.Part)
		}
	}
	for _, position := range positions {
		parts = append(parts, r.PartAt(position))
	}
	return parts
}

// selectListed returns the positions of the parts that pass a test, without the overrides.
func (f *Filter) selectListed(r *result.Resource, test func(*result.Part) bool) (positions []int) {
	passing := func(parts iter.Seq2[int, *result.Part]) (offsets []int) {
		for i, part := range parts {
			if test(part) {
				offsets = append(offsets, i)
			}
		}
		return offsets
	}
	if isShort(len(r.SharedParts)) {
		return passing(Listed(r))
	}
	for start, offsets := range f.segments.Of(r, func(parts []*result.Part) []int { return passing(slices.All(parts)) }) {
		for _, offset := range offsets {
			positions = append(positions, start+offset)
		}
	}
	return positions
}

// Comparer narrows down the comparison of many pairs of resources. It compares a pair of lists that they share only once.
// The zero value is ready to use.
type Comparer struct {
	differing map[[2]PartsKey][]string // the names of virtual hosts
	similar   Pairs[result.Part]
}

// Candidates returns the parts of two resources in order, but can omit pairs of virtual hosts that are the same.
// The test must be the same in every call.
func (c *Comparer) Candidates(a, b *result.Resource, same func(x, y *result.Part) bool) (before, after []*result.Part) {
	if !IsLong(a) || !IsLong(b) {
		return Parts(a), Parts(b)
	}
	key := [2]PartsKey{KeyOfParts(a), KeyOfParts(b)}
	names, known := c.differing[key]
	if !known {
		names = c.similar.names(a.SharedParts, b.SharedParts, func(part *result.Part) string { return part.Name }, same)
		if c.differing == nil {
			c.differing = map[[2]PartsKey][]string{}
		}
		c.differing[key] = names
	}
	names = slices.Clone(names)
	for _, override := range slices.Concat(a.Overrides, b.Overrides) {
		names = append(names, override.Part.Name)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	return virtualHostsNamed(a, names), virtualHostsNamed(b, names)
}

// virtualHostsNamed requires SharedParts, which have unique names.
func virtualHostsNamed(r *result.Resource, names []string) (parts []*result.Part) {
	byName := func(part *result.Part, name string) int { return strings.Compare(part.Name, name) }
	for _, name := range names {
		if position, found := slices.BinarySearchFunc(r.SharedParts, name, byName); found {
			parts = append(parts, r.PartAt(position))
		}
	}
	return parts
}

// SeenParts omits most parts of a resource that an earlier one of the same name had. The zero value is ready to use.
type SeenParts struct {
	byName map[string]*Seen[*result.Part]
}

// Add returns the new parts of a resource, and possibly others. They can include a shared part that the resource overrides.
func (s *SeenParts) Add(r *result.Resource) []*result.Part {
	if isShort(len(r.SharedParts)) {
		return Parts(r)
	}
	if s.byName == nil {
		s.byName = map[string]*Seen[*result.Part]{}
	}
	if s.byName[r.Name] == nil {
		s.byName[r.Name] = &Seen[*result.Part]{}
	}
	parts := s.byName[r.Name].Add(r.SharedParts)
	for _, override := range r.Overrides {
		parts = append(parts, override.Part)
	}
	return parts
}
