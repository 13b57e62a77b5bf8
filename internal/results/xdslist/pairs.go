package xdslist

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Pairs narrows down the comparison of many similar pairs of sorted lists. The zero value is ready to use.
type Pairs[T any] struct {
	// OnlyNew also omits most pairs that an earlier call returned, for a caller that needs only the union of all differences.
	OnlyNew bool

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
		if p.OnlyNew {
			return slices.Compact(names)
		}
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
