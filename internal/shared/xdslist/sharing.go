package xdslist

import "math"

// Key identifies a list by its storage. Scopes that share a list have equal keys.
type Key[T any] struct {
	first  *T
	length int
}

// KeyOf returns the key of a list. All empty lists have the same key.
func KeyOf[T any](list []T) Key[T] {
	if len(list) == 0 {
		return Key[T]{}
	}
	return Key[T]{&list[0], len(list)}
}

// Similar reports whether so few entries of a list differ that it should remain the base from which other lists are derived.
// The virtual hosts of a large namespace are a poor base, because all other namespaces lack its short names.
// With a square root as the limit, both the number of new bases and the size of each difference grow more slowly than the list.
func Similar(differing, length int) bool { return differing <= 8+2*int(math.Sqrt(float64(length))) }
