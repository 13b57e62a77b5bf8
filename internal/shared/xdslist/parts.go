package xdslist

import (
	"iter"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Parts returns the parts of a resource as pointers. Neither the list nor the parts may be changed.
func Parts(r *result.Resource) []*result.Part {
	if len(r.Parts) == 0 {
		return r.SharedParts
	}
	parts := make([]*result.Part, len(r.Parts))
	for i := range r.Parts {
		parts[i] = &r.Parts[i]
	}
	return parts
}

// PartValues returns the parts of a resource as reports list them. It copies shared parts, which can take megabytes.
func PartValues(r *result.Resource) []result.Part {
	if r.SharedParts == nil {
		return r.Parts
	}
	parts := make([]result.Part, len(r.SharedParts))
	for i, part := range r.SharedParts {
		parts[i] = *part
	}
	return parts
}

// PartsKey identifies the parts of a resource by their storage.
type PartsKey struct {
	values Key[result.Part]
	shared Key[*result.Part]
}

// KeyOfParts is equal for resources that share their list of parts.
func KeyOfParts(r *result.Resource) PartsKey { return PartsKey{KeyOf(r.Parts), KeyOf(r.SharedParts)} }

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
		return true
	}
	for i, x := range a.AllParts() {
		if y := b.PartAt(i); x != y && !equal(x, y) {
			return false
		}
	}
	return true
}

// SameDigest reports whether two parts have the same digest.
func SameDigest(x, y *result.Part) bool { return x.Digest == y.Digest }

// VirtualHostsByName is like Merge, for the virtual hosts of two route configurations.
func VirtualHostsByName(before, after *result.Resource) iter.Seq2[*result.Part, *result.Part] {
	compare := func(x, y *result.Part) int { return strings.Compare(x.Name, y.Name) }
	return merge(Parts(before), Parts(after), func(element **result.Part) *result.Part { return *element }, compare)
}
