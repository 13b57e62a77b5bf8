package reach

import (
	"math/bits"
	"slices"
)

// Set is a bit set of small integers, such as client IDs. The zero value is empty. Only Add,
// AddAll, remove and removeAll modify their receiver.
type Set []uint64

const wordSize = 64

// SetOf returns a set with the given members.
func SetOf(members ...int) (s Set) {
	for _, member := range members {
		s.Add(member)
	}
	return s
}

func (s *Set) grow(words int) {
	if words > len(*s) {
		*s = append(*s, make(Set, words-len(*s))...)
	}
}

// Add adds a member.
func (s *Set) Add(member int) {
	s.grow(member/wordSize + 1)
	(*s)[member/wordSize] |= 1 << (member % wordSize)
}

// AddAll adds the members of another set.
func (s *Set) AddAll(other Set) {
	s.grow(len(other))
	for i, word := range other {
		(*s)[i] |= word
	}
}

// Has reports whether the set contains a member.
func (s Set) Has(member int) bool {
	return member/wordSize < len(s) && s[member/wordSize]&(1<<(member%wordSize)) != 0
}

// Overlaps reports whether the sets have a member in common.
func (s Set) Overlaps(other Set) bool {
	for i := range min(len(s), len(other)) {
		if s[i]&other[i] != 0 {
			return true
		}
	}
	return false
}

// Intersect returns the members that are also in other.
func (s Set) Intersect(other Set) Set {
	both := slices.Clone(s[:min(len(s), len(other))])
	for i := range both {
		both[i] &= other[i]
	}
	return both
}

// Without returns the members that are not in other. The result can share memory with s.
func (s Set) Without(other Set) Set {
	if !s.Overlaps(other) {
		return s
	}
	rest := slices.Clone(s)
	rest.removeAll(other)
	return rest
}

func (s Set) remove(members []int) {
	for _, member := range members {
		if s.Has(member) {
			s[member/wordSize] &^= 1 << (member % wordSize)
		}
	}
}

func (s Set) removeAll(other Set) {
	for i := range min(len(s), len(other)) {
		s[i] &^= other[i]
	}
}

// First returns the smallest member, or -1 if the set is empty.
func (s Set) First() int {
	for member := range s.All {
		return member
	}
	return -1
}

// Empty reports whether the set has no members.
func (s Set) Empty() bool { return s.First() < 0 }

// All yields the members in ascending order.
func (s Set) All(yield func(int) bool) {
	for i, word := range s {
		for ; word != 0; word &= word - 1 {
			if !yield(i*wordSize + bits.TrailingZeros64(word)) {
				return
			}
		}
	}
}

// SubsetOf reports whether other contains every member.
func (s Set) SubsetOf(other Set) bool {
	for i, word := range s {
		if i < len(other) {
			word &^= other[i]
		}
		if word != 0 {
			return false
		}
	}
	return true
}

// CountIn returns the number of members that are also in other.
func (s Set) CountIn(other Set) (count int) {
	for i := range min(len(s), len(other)) {
		count += bits.OnesCount64(s[i] & other[i])
	}
	return count
}

// offsetSet is a Set without its empty leading words. For neighboring clients, it does not grow with the mesh.
type offsetSet struct {
	skipped int // in words
	rest    Set
}

// add adds a member. The smallest must be added first.
func (s *offsetSet) add(member int) {
	if len(s.rest) == 0 {
		s.skipped = member / wordSize
	}
	s.rest.Add(member - s.skipped*wordSize)
}

func (s *offsetSet) all(yield func(int) bool) {
	for member := range s.rest.All {
		if !yield(member + s.skipped*wordSize) {
			return
		}
	}
}

func (s *offsetSet) addTo(other *Set) {
	other.grow(s.skipped + len(s.rest))
	tail := (*other)[s.skipped:]
	tail.AddAll(s.rest)
}

// setKey is equal for equal sets. Unlike the set, it does not grow with the mesh.
type setKey uint64

func (s Set) key() setKey {
	var digest uint64
	for i, word := range s {
		if word != 0 {
			digest = mix(digest, [2]uint64{uint64(i), word})
		}
	}
	return setKey(digest)
}

// SetPool stores equal sets once. A set of clients for each destination would grow with the square of the mesh.
type SetPool struct {
	byKey map[setKey]Set
	union Set // reused
}

// Union returns a read-only set with the members of both sets.
func (p *SetPool) Union(a, b Set) Set {
	if b.SubsetOf(a) {
		return a
	}
	if p.byKey == nil {
		p.byKey = map[setKey]Set{}
	}
	p.union = append(p.union[:0], b...)
	p.union.AddAll(a)
	key := p.union.key()
	if p.byKey[key] == nil {
		p.byKey[key] = slices.Clone(p.union)
	}
	return p.byKey[key]
}
