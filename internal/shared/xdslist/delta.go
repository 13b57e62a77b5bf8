package xdslist

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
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

// Pairs narrows down the comparison of many similar pairs of sorted lists. The zero value is ready to use.
type Pairs[T any] struct {
	references References[comparedPair[T]]
}

type comparedPair[T any] struct {
	lists     [2][]*T
	differing []string
}

// Candidates returns two lists without most of the pairs that are the same. The test must be the same in every call.
func (p *Pairs[T]) Candidates(before, after []*T, name func(*T) string, same func(x, y *T) bool) (old, current []*T) {
	if isShort(min(len(before), len(after))) {
		return before, after
	}
	for _, wanted := range p.names(before, after, name, same) {
		old = appendNamed(old, before, name, wanted)
		current = appendNamed(current, after, name, wanted)
	}
	return old, current
}

func appendNamed[T any](out, list []*T, name func(*T) string, wanted string) []*T {
	i, _ := slices.BinarySearchFunc(list, wanted, func(element *T, wanted string) int { return strings.Compare(name(element), wanted) })
	for ; i < len(list) && name(list[i]) == wanted; i++ {
		out = append(out, list[i])
	}
	return out
}

// names returns the sorted names of the elements that can differ. The result is read-only.
func (p *Pairs[T]) names(before, after []*T, name func(*T) string, same func(x, y *T) bool) (names []string) {
	lists := [2][]*T{before, after}
	reference, found := p.references.Find(len(before), func(reference comparedPair[T]) bool {
		names = nil
		for side, list := range lists {
			delta, isSimilar := DeltaOf(reference.lists[side], list, name)
			if !isSimilar {
				return false
			}
			for _, element := range slices.Concat(At(reference.lists[side], delta.Removed), At(list, delta.Added)) {
				names = append(names, name(element))
			}
		}
		return true
	})
	if found {
		slices.Sort(names)
		return slices.Compact(Splice(reference.differing, nil, names, strings.Compare))
	}
	names = nil
	byName := func(x, y *T) int { return strings.Compare(name(x), name(y)) }
	for old, current := range merge(before, after, func(element **T) *T { return *element }, byName) {
		if old == nil || current == nil || !same(old, current) {
			names = append(names, name(cmp.Or(old, current)))
		}
	}
	names = slices.Compact(names)
	p.references.Add(len(before), comparedPair[T]{lists, names})
	return names
}

// NameOf returns the name by which resources are sorted.
func NameOf(r *result.Resource) string { return r.Name }
