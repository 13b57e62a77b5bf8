package result

import (
	"iter"
	"sort"
)

// PartCount returns the number of parts, whether they are in Parts or in SharedParts.
func (r *Resource) PartCount() int { return len(r.Parts) + len(r.SharedParts) }

// PartAt returns a part by its position. The part must not be changed.
func (r *Resource) PartAt(position int) *Part {
	i, isOverridden := sort.Find(len(r.Overrides), func(i int) int { return position - r.Overrides[i].Position })
	if isOverridden {
		return r.Overrides[i].Part
	}
	return r.listedAt(position)
}

// listedAt is like PartAt, but ignores the overrides.
func (r *Resource) listedAt(position int) *Part {
	if r.SharedParts != nil {
		return r.SharedParts[position]
	}
	return &r.Parts[position]
}

// AllParts yields the parts in order, with their positions. The parts must not be changed.
func (r *Resource) AllParts() iter.Seq2[int, *Part] {
	return func(yield func(int, *Part) bool) {
		overrides := r.Overrides
		for i := range r.PartCount() {
			part := r.listedAt(i)
			if len(overrides) > 0 && overrides[0].Position == i {
				part = overrides[0].Part
				overrides = overrides[1:]
			}
			if !yield(i, part) {
				return
			}
		}
	}
}
