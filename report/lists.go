package report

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

func distinct(texts []string) []string {
	return mapped(groupBy(texts, func(text string) string { return text }), func(same []string) string { return same[0] })
}
