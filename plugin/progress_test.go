package plugin

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestProgressKeepsMoving(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		ctx, interrupt := context.WithCancel(t.Context())
		bar := &progress{out: &out, ctx: ctx}
		bar.printf("too short to show")
		bar.done()
		bar.printf("tracing %d", 1)
		time.Sleep(2100 * time.Millisecond)
		bar.printf("linting")
		time.Sleep(progressInterval)
		interrupt()
		time.Sleep(time.Minute)
		bar.done()
		got := slices.Compact(strings.Split(out.String(), "\r"+strings.Repeat(" ", 79)+"\r"))
		if want := []string{"", "[0s] tracing 1", "[1s] tracing 1", "[2s] tracing 1", "[2s] linting", ""}; !slices.Equal(got, want) {
			t.Errorf("got lines %q, want %q", got, want)
		}
	})
}
