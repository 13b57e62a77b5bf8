// Package background runs work on another goroutine until its result is needed.
package background

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// spareCores leaves one core to the goroutine that starts the work, because that one determines the elapsed time.
var spareCores = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)-1))

// Start runs work as soon as a core is spare. The returned function waits for the result, or runs the work if it has not begun.
// It can be called more than once.
// If work panics, so does that function, which lets the command report the failure.
func Start[T any](work func() T) (wait func() T) {
	var begun atomic.Bool
	wait = sync.OnceValue(func() T {
		begun.Store(true)
		return work()
	})
	go func() {
		spareCores <- struct{}{}
		defer func() { <-spareCores }()
		defer func() { _ = recover() }() // the next call raises it again
		if !begun.Load() {
			wait()
		}
	}()
	return wait
}
