package background

import (
	"context"
	"errors"
	"strings"
	"testing"
)

func fail() int { panic("broken") }

func TestPanicsReachTheWaitingGoroutine(t *testing.T) {
	for name, wait := range map[string]func(){
		"Start": func() { Start(fail)() },
		"Await": func() { _, _ = Await(t.Context(), func() (int, error) { return fail(), nil }) },
		"nested groups": func() {
			var outer, inner Group
			outer.Go(func() {
				inner.Go(func() { fail() })
				inner.Wait()
			})
			outer.Wait()
		},
	} {
		caught := Catch(wait)
		if caught == nil || caught.Value != "broken" || !strings.HasPrefix(caught.Frames[0], "background.fail (group_test.go:") {
			t.Errorf("%s: got %v", name, caught)
		}
	}
}

func TestFirstErrorEndsTheContext(t *testing.T) {
	first := errors.New("first")
	group, ctx := GroupWithContext(t.Context())
	group.Try(func() error {
		<-ctx.Done()
		return ctx.Err()
	})
	group.Try(func() error { return first })
	if err := group.Err(); !errors.Is(err, first) {
		t.Errorf("got %v", err)
	}
}

func TestAwaitStopsWithTheContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	_, err := Await(ctx, func() (int, error) {
		cancel()
		<-t.Context().Done()
		return 0, nil
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
