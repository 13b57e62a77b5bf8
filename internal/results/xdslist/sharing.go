package xdslist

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
