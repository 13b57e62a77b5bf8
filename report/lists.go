package report

import (
	"slices"
	"strings"
)

// groupBy groups values by a key, in the order of their first appearance.
func groupBy[T any, K comparable](values []T, keyOf func(T) K) (groups [][]T) {
	positions := map[K]int{}
	for _, value := range values {
		key := keyOf(value)
		if _, known := positions[key]; !known {
			positions[key], groups = len(groups), append(groups, nil)
		}
		groups[positions[key]] = append(groups[positions[key]], value)
	}
	return groups
}

// matchingFirst returns the values that match, and then the others, each in their original order.
func matchingFirst[T any](values []T, matches func(T) bool) (sorted []T) {
	var others []T
	for _, value := range values {
		if matches(value) {
			sorted = append(sorted, value)
		} else {
			others = append(others, value)
		}
	}
	return append(sorted, others...)
}

func distinct[T comparable](values []T) []T {
	return mapped(groupBy(values, func(value T) T { return value }), func(same []T) T { return same[0] })
}

func mapped[T, R any](items []T, convert func(T) R) []R {
	results := make([]R, len(items))
	for i, item := range items {
		results[i] = convert(item)
	}
	return results
}

// listText joins the first items, and counts the rest.
func listText(items []string, most int) string {
	if len(items) <= most {
		return strings.Join(items, ", ")
	}
	return strings.Join(items[:most], ", ") + " and " + withCommas(len(items)-most) + " more"
}

// split returns at most n items, and the rest.
func split[T any](items []T, n int) (first, rest []T) {
	n = min(n, len(items))
	return items[:n], items[n:]
}

func withoutEmpty(texts []string) []string {
	return slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return text == "" })
}
