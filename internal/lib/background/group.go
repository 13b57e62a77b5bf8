package background

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

// Panic is the value of a panic that was passed to another goroutine.
type Panic struct {
	Value any
	// Frames are the calls that led to the panic, innermost first, as "FUNCTION (FILE:LINE)".
	Frames []string
}

func (p *Panic) Error() string { return fmt.Sprintf("%v\n%s", p.Value, strings.Join(p.Frames, "\n")) }

// Catch runs work, and returns its panic or nil.
func Catch(work func()) (caught *Panic) {
	defer func() {
		switch value := recover().(type) {
		case nil:
		case *Panic:
			caught = value
		default:
			caught = &Panic{Value: value, Frames: panickingFrames()}
		}
	}()
	work()
	return nil
}

// panickingFrames must be called by a deferred function.
func panickingFrames() (lines []string) {
	const ownFrames, maxFrames = 3, 32
	callers := make([]uintptr, maxFrames)
	frames := runtime.CallersFrames(callers[:runtime.Callers(ownFrames, callers)])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if !strings.HasPrefix(frame.Function, "runtime.") {
			lines = append(lines, fmt.Sprintf("%s (%s:%d)", lastElement(frame.Function), lastElement(frame.File), frame.Line))
		}
	}
	return lines
}

func lastElement(name string) string { return name[strings.LastIndexByte(name, '/')+1:] }

// Group runs functions concurrently. Unlike sync.WaitGroup and errgroup.Group, it raises their panics in the goroutine
// that waits, where the command can report them. The zero value is ready for use.
type Group struct {
	group  errgroup.Group
	cancel context.CancelCauseFunc // nil without a context
	first  atomic.Pointer[Panic]
	err    error
	failed sync.Once
}

// GroupWithContext returns a group, and a context that ends when one of its functions fails or Wait returns.
func GroupWithContext(ctx context.Context) (*Group, context.Context) {
	ctx, cancel := context.WithCancelCause(ctx)
	return &Group{cancel: cancel}, ctx
}

// SetLimit makes Go and Try wait while that many functions are running.
func (g *Group) SetLimit(n int) { g.group.SetLimit(n) }

// Go starts a function that cannot fail.
func (g *Group) Go(work func()) {
	g.Try(func() error {
		work()
		return nil
	})
}

// Try starts a function that can fail.
func (g *Group) Try(work func() error) {
	g.group.Go(func() error {
		var err error
		if caught := Catch(func() { err = work() }); caught != nil {
			g.first.CompareAndSwap(nil, caught)
			err = caught
		}
		if err != nil {
			g.finish(err)
		}
		return nil
	})
}

// finish records the first error before it ends the context, which makes the other functions fail too.
func (g *Group) finish(err error) {
	g.failed.Do(func() { g.err = err })
	if g.cancel != nil {
		g.cancel(g.err)
	}
}

// Wait waits for all functions, and panics if one of them did.
func (g *Group) Wait() {
	_ = g.group.Wait() // Try records the errors
	if g.cancel != nil {
		g.cancel(nil)
	}
	if caught := g.first.Load(); caught != nil {
		panic(caught)
	}
}

// Err is Wait, and returns the first error.
func (g *Group) Err() error {
	g.Wait()
	return g.err
}

// Await runs work that might not notice the end of ctx, and stops waiting for it then. If work panics, so does Await.
func Await[T any](ctx context.Context, work func() (T, error)) (T, error) {
	var value, zero T
	var err error
	done := make(chan *Panic, 1)
	go func() { done <- Catch(func() { value, err = work() }) }()
	select {
	case caught := <-done:
		if caught != nil {
			panic(caught)
		}
		return value, err
	case <-ctx.Done():
		return zero, ctx.Err()
	}
}
