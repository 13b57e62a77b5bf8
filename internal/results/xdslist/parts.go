package xdslist

import (
	"iter"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Parts returns the parts of a resource as pointers. Neither the list nor the parts may be changed.
func Parts(r *result.Resource) []*result.Part {
	if len(r.Parts)+len(r.Overrides) == 0 {
		return r.SharedParts
	}
	parts := make([]*result.Part, r.PartCount())
	for i, part := range r.AllParts() {
		parts[i] = part
	}
	return parts
}

// PartValues returns the parts of a resource as reports list them. It copies shared parts, which can take megabytes.
func PartValues(r *result.Resource) []result.Part {
	if r.SharedParts == nil {
		return r.Parts
	}
	parts := make([]result.Part, r.PartCount())
	for i, part := range r.AllParts() {
		parts[i] = *part
	}
	return parts
}

// PartsKey identifies a list of parts by its storage.
type PartsKey struct {
	values Key[result.Part]
	shared Key[*result.Part]
}

// KeyOfParts is equal for resources that share their list of parts. Their overrides can differ.
func KeyOfParts(r *result.Resource) PartsKey { return PartsKey{KeyOf(r.Parts), KeyOf(r.SharedParts)} }

// Listed yields the parts of a resource without its overrides, as all resources with the same KeyOfParts have them.
func Listed(r *result.Resource) iter.Seq2[int, *result.Part] {
	list := result.Resource{Parts: r.Parts, SharedParts: r.SharedParts}
	return list.AllParts()
}

// FirstPart returns the first part of a resource that matches, or nil.
func FirstPart(r *result.Resource, matches func(*result.Part) bool) *result.Part {
	for _, part := range r.AllParts() {
		if matches(part) {
			return part
		}
	}
	return nil
}

// EqualParts compares the parts of two resources in order. It assumes that a part equals itself.
func EqualParts(a, b *result.Resource, equal func(x, y *result.Part) bool) bool {
	if a.PartCount() != b.PartCount() {
		return false
	}
	if KeyOfParts(a) == KeyOfParts(b) {
		differs := func(position int) bool { return !equal(a.PartAt(position), b.PartAt(position)) }
		return !slices.ContainsFunc(overridden(a, b), differs)
	}
	for i, x := range a.AllParts() {
		if y := b.PartAt(i); x != y && !equal(x, y) {
			return false
		}
	}
	return true
}

// overridden returns the sorted positions at which either resource has an override.
func overridden(a, b *result.Resource) (positions []int) {
	for _, override := range slices.Concat(a.Overrides, b.Overrides) {
		positions = append(positions, override.Position)
	}
	slices.Sort(positions)
	return slices.Compact(positions)
}

// PartKey returns the name of a virtual host, or the match of a filter chain.
func PartKey(p *result.Part) string {
	if p.Match != nil {
		return *p.Match
	}
	return p.Name
}

// SameContent reports whether two parts have the same fields and digest, whichever resource defines them.
func SameContent(x, y *result.Part) bool { return x == y || compareParts(*x, *y) == 0 }

// SameDigest reports whether two parts have the same digest.
func SameDigest(x, y *result.Part) bool { return x.Digest == y.Digest }

// VirtualHostsByName is like Merge, for the virtual hosts of two route configurations.
func VirtualHostsByName(before, after []*result.Part) iter.Seq2[*result.Part, *result.Part] {
	compare := func(x, y *result.Part) int { return strings.Compare(x.Name, y.Name) }
	return merge(before, after, func(element **result.Part) *result.Part { return *element }, compare)
}
