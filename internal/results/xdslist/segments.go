package xdslist

import (
	"iter"
	"slices"
)

// Splice returns a copy of a sorted list without the elements at some sorted positions, and with some sorted additions.
func Splice[T any](list []T, removed []int, added []T, compare func(x, y T) int) []T {
	out := make([]T, 0, len(list)-len(removed)+len(added))
	next := 0
	copyUpTo := func(end int) {
		for ; len(removed) > 0 && removed[0] < end; removed = removed[1:] {
			out = append(out, list[next:removed[0]]...)
			next = removed[0] + 1
		}
		out = append(out, list[next:end]...)
		next = end
	}
	for _, element := range added {
		offset, _ := slices.BinarySearchFunc(list[next:], element, compare)
		copyUpTo(next + offset)
		out = append(out, element)
	}
	copyUpTo(len(list))
	return out
}

// SegmentLength balances one lookup for each shared segment against the elements that are read again around each difference.
// Only tests change it, so that small meshes share their lists as large ones do.
var SegmentLength = 32

// isShort reports whether reading a list again costs less than looking for a similar one.
func isShort(length int) bool { return length <= 4*SegmentLength }

// Segments summarizes lists that have mostly the same elements, as those of namespaces without a Sidecar do.
// It divides each list into segments, and summarizes a segment only once for all lists that have it.
// The lists must not change afterward. The zero value is ready to use.
type Segments[E comparable, V any] struct {
	byFirst map[E][]segment[E, V]
}

type segment[E comparable, V any] struct {
	elements []E
	summary  V
}

// maxVariants limits the segments that are kept for one first element. Where each list differs, none would be used again.
// Tracing gives a segment of listeners one variant for each length of a workload's name, which has at most 63 characters.
const maxVariants = 64

// Of yields the summaries of a list's segments in order, with their positions. A summary must depend only on the elements.
func (s *Segments[E, V]) Of(list []E, summarize func([]E) V) iter.Seq2[int, V] {
	return func(yield func(int, V) bool) {
		if isShort(len(list)) {
			yield(0, summarize(list))
			return
		}
		for position := 0; position < len(list); {
			first := s.first(list[position:], summarize)
			if !yield(position, first.summary) {
				return
			}
			position += len(first.elements)
		}
	}
}

// Convert returns convert(list), for a function that maps or filters each element separately. The result is read-only.
func Convert[E comparable, T any](s *Segments[E, []T], list []E, convert func([]E) []T) []T {
	var segments [][]T
	for _, segment := range s.Of(list, convert) {
		if len(segment) > 0 {
			segments = append(segments, segment)
		}
	}
	if len(segments) == 1 {
		return segments[0]
	}
	return slices.Concat(segments...)
}

// first returns the segment with which a list starts.
func (s *Segments[E, V]) first(list []E, summarize func([]E) V) segment[E, V] {
	variants := s.byFirst[list[0]]
	for _, known := range variants {
		if n := len(known.elements); n <= len(list) && (&list[0] == &known.elements[0] || slices.Equal(list[:n], known.elements)) {
			return known
		}
	}
	length := 1
	for length < min(len(list), SegmentLength) && s.byFirst[list[length]] == nil { // it ends where a known segment can follow
		length++
	}
	elements := list[:length:length]
	added := segment[E, V]{elements, summarize(elements)}
	if s.byFirst == nil {
		s.byFirst = map[E][]segment[E, V]{}
	}
	if len(variants) == maxVariants {
		variants = variants[:maxVariants-1]
	}
	s.byFirst[list[0]] = append(variants, added)
	return added
}

// Seen omits most elements of a list that an earlier list had. The zero value is ready to use.
type Seen[E comparable] struct {
	segments Segments[E, struct{}]
}

// Add returns the new elements of a list, and possibly others, in order. The list must not change afterward.
func (s *Seen[E]) Add(list []E) (unseen []E) {
	collect := func(elements []E) struct{} {
		if unseen == nil {
			unseen = slices.Clip(elements)
		} else {
			unseen = append(unseen, elements...)
		}
		return struct{}{}
	}
	s.segments.Of(list, collect)(func(int, struct{}) bool { return true })
	return unseen
}
