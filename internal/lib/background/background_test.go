package background_test

import (
	"runtime"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/lib/background"
)

func TestWorkRunsOnceWithoutWaiting(t *testing.T) {
	started, runs := make(chan struct{}), 0
	wait := background.Start(func() int {
		runs++
		close(started)
		return runs
	})
	<-started
	if first, second := wait(), wait(); first != 1 || second != 1 {
		t.Errorf("got %d and %d, want 1 twice", first, second)
	}
}

func TestWaitingRunsWorkThatHasNoCore(t *testing.T) {
	release := make(chan struct{})
	defer close(release)
	started := make(chan struct{}, runtime.GOMAXPROCS(0))
	for range cap(started) {
		background.Start(func() any { started <- struct{}{}; return <-release })
	}
	for range max(1, cap(started)-1) {
		<-started
	}
	if got := background.Start(func() int { return 1 })(); got != 1 {
		t.Errorf("got %d, want 1", got)
	}
}

func TestWaitingLendsTheCore(t *testing.T) {
	release, started := make(chan struct{}), make(chan struct{})
	var waits []func() any
	for range max(1, runtime.GOMAXPROCS(0)-1) {
		waits = append(waits, background.Start(func() any { started <- struct{}{}; return <-release }))
		<-started
	}
	background.Start(func() any { close(release); return nil }) // no core is spare, and nothing waits for it
	if got := waits[0](); got != struct{}{} {
		t.Errorf("got %v, want the value of the closed channel", got)
	}
}
