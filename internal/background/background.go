// Package background runs work on another goroutine until its result is needed.
package background

import "sync"

// Start begins to run work. The returned function waits for the result, and can be called more than once.
// If work panics, so does that function, which lets the command report the failure.
func Start[T any](work func() T) (wait func() T) {
	wait = sync.OnceValue(work)
	go func() {
		defer func() { _ = recover() }() // the next call raises it again
		wait()
	}()
	return wait
}
