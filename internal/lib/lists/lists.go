// Package lists has the operations on slices that the standard library lacks.
package lists

import "slices"

// AppendNew appends the values that a list does not have yet. It does not modify the list.
func AppendNew[T comparable](list []T, values ...T) []T {
	return AppendNewFunc(list, func(a, b T) bool { return a == b }, values...)
}

// AppendNewFunc is like AppendNew, but compares the values with a function.
func AppendNewFunc[T any](list []T, equal func(a, b T) bool, values ...T) []T {
	for _, value := range values {
		if !slices.ContainsFunc(list, func(other T) bool { return equal(other, value) }) {
			list = append(slices.Clip(list), value)
		}
	}
	return list
}
