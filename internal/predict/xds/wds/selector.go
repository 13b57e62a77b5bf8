package wds

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// selectorIndex finds the selectors that match a workload without trying all those in its namespace.
// Each selector is stored under one of its labels.
type selectorIndex[T any] map[namespacedLabel][]selecting[T]

type namespacedLabel struct{ namespace, key, value string }

type selecting[T any] struct {
	selector map[string]string
	value    T
}

// add ignores an empty selector, which selects nothing.
func (index selectorIndex[T]) add(namespace string, selector map[string]string, value T) {
	var rarest namespacedLabel
	for i, key := range slices.Sorted(maps.Keys(selector)) {
		if label := (namespacedLabel{namespace, key, selector[key]}); i == 0 || len(index[label]) < len(index[rarest]) {
			rarest = label
		}
	}
	if len(selector) > 0 {
		index[rarest] = append(index[rarest], selecting[T]{selector, value})
	}
}

// matching returns the values in no particular order.
func (index selectorIndex[T]) matching(namespace string, labels map[string]string) (out []T) {
	for key, value := range labels {
		for _, candidate := range index[namespacedLabel{namespace, key, value}] {
			if mesh.LabelsSubset(candidate.selector, labels) {
				out = append(out, candidate.value)
			}
		}
	}
	return out
}
