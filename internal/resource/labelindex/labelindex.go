// Package labelindex finds the selectors that can match a workload, without testing every selector of its namespace.
package labelindex

import "slices"

// Index files each item under one label that its selector requires. The zero value is empty.
type Index[T any] struct {
	// Items are in the order in which they were added. They are read-only.
	Items []T

	byLabel    map[string]map[string][]int // positions, by the label's name and value
	unfiltered []int
}

// With adds an item that selects only workloads with all the given labels. Like append, it reuses the storage of x.
func (x Index[T]) With(item T, required map[string]string) Index[T] {
	position := len(x.Items)
	x.Items = append(x.Items, item)
	if len(required) == 0 {
		x.unfiltered = append(x.unfiltered, position)
		return x
	}
	rarest, fewest := "", len(x.Items)
	for name, value := range required {
		if n := len(x.byLabel[name][value]); n < fewest {
			rarest = name
			fewest = n
		}
	}
	if x.byLabel == nil {
		x.byLabel = map[string]map[string][]int{}
	}
	if x.byLabel[rarest] == nil {
		x.byLabel[rarest] = map[string][]int{}
	}
	x.byLabel[rarest][required[rarest]] = append(x.byLabel[rarest][required[rarest]], position)
	return x
}

// Candidates returns a new list, in order, that includes every item that selects a workload. The caller must test the selectors.
func (x Index[T]) Candidates(valueOf func(label string) string) (items []T) {
	positions := append(make([]int, 0, 4), x.unfiltered...)
	for name, byValue := range x.byLabel {
		positions = append(positions, byValue[valueOf(name)]...)
	}
	slices.Sort(positions)
	for _, i := range positions {
		items = append(items, x.Items[i])
	}
	return items
}
