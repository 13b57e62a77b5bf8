package xdslist

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// RequestLimitVariable limits the size of the request in which a proxy lists its resources. The spelling is Istio's.
const RequestLimitVariable = "ISTIO_GPRC_MAXRECVMSGSIZE"

// Find returns the first resource with a name, or nil.
func Find(list []*result.Resource, name string) *result.Resource {
	if found := FindAll(list, name); found != nil {
		return found[0]
	}
	return nil
}

// FindAll returns the resources with a name. An EnvoyFilter can add a second one.
func FindAll(list []*result.Resource, name string) []*result.Resource {
	start, found := slices.BinarySearchFunc(list, name, func(r *result.Resource, name string) int { return strings.Compare(r.Name, name) })
	if !found {
		return nil
	}
	end := start + 1
	for end < len(list) && list[end].Name == name {
		end++
	}
	return list[start:end]
}

// Merge pairs the elements of two sorted lists. An element that only one list has is paired with nil.
func Merge[T any](before, after []T, compare func(x, y *T) int) iter.Seq2[*T, *T] {
	return merge(before, after, func(element *T) *T { return element }, compare)
}

// ByName is like Merge, for resources.
func ByName(before, after []*result.Resource) iter.Seq2[*result.Resource, *result.Resource] {
	compare := func(x, y *result.Resource) int { return strings.Compare(x.Name, y.Name) }
	return merge(before, after, func(element **result.Resource) *result.Resource { return *element }, compare)
}

func merge[E, T any](before, after []E, at func(*E) *T, compare func(x, y *T) int) iter.Seq2[*T, *T] {
	return func(yield func(old, current *T) bool) {
		for len(before)+len(after) > 0 {
			order := len(after) - len(before)
			if len(before) > 0 && len(after) > 0 {
				order = compare(at(&before[0]), at(&after[0]))
			}
			var old, current *T
			if order <= 0 {
				old, before = at(&before[0]), before[1:]
			}
			if order >= 0 {
				current, after = at(&after[0]), after[1:]
			}
			if !yield(old, current) {
				return
			}
		}
	}
}

// CompareObjects is the order of result.Audit.Objects.
func CompareObjects(a, b *result.Object) int {
	return cmp.Or(strings.Compare(a.Kind, b.Kind), strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Name, b.Name),
		strings.Compare(a.Cluster, b.Cluster))
}
