package xdslist

import (
	"slices"
)

// Delta describes a list by its differences from a reference list. All other elements are identical, and in the same order.
type Delta struct {
	Removed []int // sorted positions in the reference
	Added   []int // sorted positions in the list
}

// DeltaOf compares two lists that are mostly sorted by name. It returns false if many of their elements differ.
func DeltaOf[E comparable](reference, list []E, name func(E) string) (d Delta, isSimilar bool) {
	if KeyOf(reference) == KeyOf(list) {
		return d, true
	}
	const minLimit = 16
	limit := max(len(reference)/8, minLimit)
	if max(len(list)-len(reference), len(reference)-len(list)) > limit {
		return d, false
	}
	for len(reference) > 0 && len(list) > 0 && reference[len(reference)-1] == list[len(list)-1] { // a catch-all element is not sorted
		reference, list = reference[:len(reference)-1], list[:len(list)-1]
	}
	for i, j := 0, 0; i < len(reference) || j < len(list); {
		switch {
		case i < len(reference) && j < len(list) && reference[i] == list[j]:
			i++
			j++
		case len(d.Removed)+len(d.Added) >= limit:
			return Delta{}, false
		case j == len(list) || i < len(reference) && name(reference[i]) <= name(list[j]):
			d.Removed = append(d.Removed, i)
			i++
		default:
			d.Added = append(d.Added, j)
			j++
		}
	}
	return d, true
}

// Position returns where the list has an element of the reference, or -1.
func (d Delta) Position(inReference int) int {
	removedBefore, isRemoved := slices.BinarySearch(d.Removed, inReference)
	if isRemoved || inReference < 0 {
		return -1
	}
	position := inReference - removedBefore
	for _, added := range d.Added {
		if added <= position {
			position++
		}
	}
	return position
}

// At returns the elements at some positions.
func At[E any](list []E, positions []int) []E {
	elements := make([]E, len(positions))
	for i, position := range positions {
		elements[i] = list[position]
	}
	return elements
}

// References keeps what was computed for a few long lists, so that a similar list needs only the work for its Delta.
// The zero value is ready to use.
type References[V any] struct {
	recent []V // the most recently used first
}

// maxReferences allows for the zones and proxy settings that give the sidecars of one namespace different lists.
const maxReferences = 12

// Find returns the first reference that suits a list of some length.
func (r *References[V]) Find(length int, suits func(V) bool) (reference V, found bool) {
	if isShort(length) {
		return reference, false
	}
	i := slices.IndexFunc(r.recent, suits)
	if i < 0 {
		return reference, false
	}
	reference = r.recent[i]
	copy(r.recent[1:], r.recent[:i])
	r.recent[0] = reference
	return reference, true
}

// Add keeps the reference for a list of some length, in place of the least recently used one.
func (r *References[V]) Add(length int, reference V) {
	if !isShort(length) {
		r.recent = slices.Insert(r.recent[:min(len(r.recent), maxReferences-1)], 0, reference)
	}
}

// Recent caches a value for the long lists that were used last. It frees the others, because each namespace can have its own.
// The zero value is ready to use.
type Recent struct {
	lists References[recentList]
}

type recentList struct{ key, value any }

// Cached returns compute(list). The function must be the same in all calls for one list, and the list must not change.
func Cached[E, V any](r *Recent, list []E, compute func([]E) V) V {
	key := KeyOf(list)
	known, _ := r.lists.Find(len(list), func(other recentList) bool { return other.key == key })
	value, isCached := known.value.(V)
	if !isCached {
		value = compute(list)
		r.lists.Add(len(list), recentList{key, value})
	}
	return value
}
