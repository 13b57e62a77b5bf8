package result

import "iter"

// PartCount returns the number of parts, whether they are in Parts or in SharedParts.
func (r *Resource) PartCount() int { return len(r.Parts) + len(r.SharedParts) }

// PartAt returns a part by its position. The part must not be changed.
func (r *Resource) PartAt(i int) *Part {
	if r.SharedParts != nil {
		return r.SharedParts[i]
	}
	return &r.Parts[i]
}

// AllParts yields the parts in order, with their positions. The parts must not be changed.
func (r *Resource) AllParts() iter.Seq2[int, *Part] {
	return func(yield func(int, *Part) bool) {
		for i := range r.PartCount() {
			if !yield(i, r.PartAt(i)) {
				return
			}
		}
	}
}
