// Package gctuning tunes Go's garbage collector, unless the user has set GOGC or GOMEMLIMIT.
package gctuning

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

// NewBallast allocates 128 MiB that are never touched, and so use no physical memory. They delay garbage collection,
// which a short command mostly does not need. The runtime clears a whole block if any part of it was used before, so the blocks are small.
// They would count toward GOGC and GOMEMLIMIT, so a user who sets either gets no ballast.
// Without it, lint of 300 services takes 1.15 times the CPU time and 0.8 times the memory (medians of three runs).
func NewBallast() (blocks [16][]byte) {
	if isConfigured() {
		return blocks
	}
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	for i := range blocks {
		blocks[i] = make([]byte, 8<<20)
	}
	return blocks
}

// The budgets, in bytes, keep the process below 2 GB and below 4 GB. They include the ballast, but not the program's own pages.
const (
	smallBudget = 1930 << 20
	largeBudget = 3700 << 20
)

// memoryLimit returns the soft limit for a live heap, in bytes. By default, Go lets the heap double between collections,
// which a CI runner cannot afford for a large mesh. A budget applies only while it leaves room for garbage,
// because the collector would otherwise run constantly.
func memoryLimit(liveBytes int64) int64 {
	switch {
	case liveBytes*4/3 <= smallBudget:
		return smallBudget
	case liveBytes*5/4 <= largeBudget:
		return min(liveBytes*7/4, largeBudget)
	default:
		return liveBytes * 8 / 5
	}
}

// LimitLargeHeaps applies memoryLimit until the context ends, unless the user has configured the garbage collector.
// It never lowers the limit, because that would cost time without lowering the peak.
func LimitLargeHeaps(ctx context.Context) {
	if isConfigured() {
		return
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	ticks := time.Tick(250 * time.Millisecond)
	var limit int64
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
			metrics.Read(live)
			limit = max(limit, memoryLimit(int64(live[0].Value.Uint64())))
			debug.SetMemoryLimit(limit)
		}
	}
}

// readingGrowthPercent is GOGC while traffic or ConfigMaps are read. Nearly all of each decoded response is garbage,
// and the default would double the peak memory (BenchmarkPrometheus and BenchmarkConfigMaps in e2e).
const readingGrowthPercent = 25

// growth is shared by the calls of LimitGrowth, because GOGC applies to the whole process.
var growth struct {
	sync.Mutex
	callers, previousPercent int
}

// LimitGrowth applies readingGrowthPercent until every caller has restored it, unless the user has configured the garbage collector.
func LimitGrowth() (restore func()) {
	if isConfigured() {
		return func() {}
	}
	growth.Lock()
	defer growth.Unlock()
	if growth.callers == 0 {
		growth.previousPercent = debug.SetGCPercent(readingGrowthPercent)
	}
	growth.callers++
	return func() {
		growth.Lock()
		defer growth.Unlock()
		growth.callers--
		if growth.callers == 0 {
			debug.SetGCPercent(growth.previousPercent)
		}
	}
}

func isConfigured() bool { return os.Getenv("GOGC")+os.Getenv("GOMEMLIMIT") != "" }
