// Package hidden lets the packages of this module share fields of an exported struct that are not part of its API.
//
// The struct embeds a Field under an unexported alias, and its readers call Of. Do not use this for the types of
// packages result and snapshot: programs compare those with go-cmp, which panics on an unexported field.
package hidden

// Field holds a T, and has no exported members. It is comparable if T is.
type Field[T any] struct{ value T }

func (f *Field[T]) hiddenValue() *T { return &f.value }

// Of returns the hidden fields of a struct that embeds a Field.
func Of[T any](holder interface{ hiddenValue() *T }) *T { return holder.hiddenValue() }
