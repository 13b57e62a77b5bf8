// Package background runs work on other goroutines, and passes their panics to the goroutine that waits for them.
package background

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// spareCores leaves one core to the goroutine that starts the work, because that one determines the elapsed time.
var spareCores = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)-1))

// Start runs work as soon as a core is spare. The returned function waits for the result, or runs the work if it has not begun.
// It can be called more than once. While it waits, other work can use the caller's core.
// If work panics, so does that function, which lets the command report the failure.
func Start[T any](work func() T) (wait func() T) {
	var begun, running atomic.Bool
	result := sync.OnceValue(func() (value T) {
		begun.Store(true)
		running.Store(true)
		defer running.Store(false)
		if caught := Catch(func() { value = work() }); caught != nil {
			panic(caught) // with the frames of work, which a later call would lose
		}
		return value
	})
	go func() {
		spareCores <- struct{}{}
		defer func() { <-spareCores }()
		defer func() { _ = recover() }() // the next call raises it again
		if !begun.Load() {
			result()
		}
	}()
	return func() T {
		if running.Load() {
			defer lendCore()()
		}
		return result()
	}
}

// lendCore makes one more core spare, until reclaim is called.
func lendCore() (reclaim func()) {
	select {
	case <-spareCores:
		return func() { go func() { spareCores <- struct{}{} }() }
	default:
		return func() {}
	}
}
