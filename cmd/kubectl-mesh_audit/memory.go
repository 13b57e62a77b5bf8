package main

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// minMemoryLimit is the memory, in bytes, below which the garbage collector keeps its default pace.
const minMemoryLimit = 3 << 30

// memoryLimit returns the soft limit for a live heap, in bytes. By default, Go lets the heap double between collections,
// which a CI runner cannot afford for a large mesh. A fixed limit would make the collector run constantly on a larger one.
func memoryLimit(liveBytes int64) int64 {
	return max(minMemoryLimit, liveBytes*8/5)
}

// limitLargeHeaps applies memoryLimit until the context ends, unless the user has configured the garbage collector.
func limitLargeHeaps(ctx context.Context) {
	if isCollectorConfigured() {
		return
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	ticks := time.Tick(250 * time.Millisecond)
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
			metrics.Read(live)
			debug.SetMemoryLimit(memoryLimit(int64(live[0].Value.Uint64())))
		}
	}
}

func isCollectorConfigured() bool { return os.Getenv("GOGC")+os.Getenv("GOMEMLIMIT") != "" }
