package plugin

import (
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// tuneCollector adapts the garbage collector to a diff of a large mesh, unless the user has tuned it.
func tuneCollector(snap *snapshot.Snapshot) (restore func()) {
	const (
		manyPods, veryManyPods = 1000, 100_000
		// By default, the heap grows to twice the gigabytes that a very large diff keeps alive.
		smallGrowthPercent = 35
	)
	switch {
	case snap == nil || len(snap.Pods) < manyPods || os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "":
		return func() {}
	case len(snap.Pods) >= veryManyPods:
		previous := debug.SetGCPercent(smallGrowthPercent)
		return func() { debug.SetGCPercent(previous) }
	}
	c := &collectorTuner{previous: debug.SetGCPercent(defaultGrowthPercent), previousLimit: debug.SetMemoryLimit(-1)}
	c.collectAt(firstCollectionBytes)
	return c.restore
}

// Nearly everything that a diff allocates at first stays alive, so an early collection is wasted. These heap
// sizes include the ballast, and keep the process within 1 GB. The heap grows past the first during that collection.
const firstCollectionBytes, laterCollectionBytes = 720 << 20, 880 << 20

// memoryLimitBytes applies if busy cores delay the cleanup that sets the next heap size. It also counts the runtime's own memory.
const memoryLimitBytes = 980 << 20

const minGrowthPercent, defaultGrowthPercent, maxGrowthPercent = 30, 100, 500

// collectorTuner collects when the heap has a certain size, until so much is alive that collections would be too frequent.
type collectorTuner struct {
	mu            sync.Mutex
	previous      int
	previousLimit int64
	restored      bool
}

func (c *collectorTuner) collectAt(heapBytes uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.restored {
		return
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	growth := int(100*heapBytes/max(live[0].Value.Uint64(), 1<<20)) - 100 //nolint:gosec // at most 90,000
	limit := int64(memoryLimitBytes)
	if growth < minGrowthPercent {
		growth, limit = defaultGrowthPercent, math.MaxInt64
	}
	debug.SetMemoryLimit(limit)
	debug.SetGCPercent(min(growth, maxGrowthPercent))
	runtime.AddCleanup(new(*int), c.collectAt, laterCollectionBytes) // runs after the next collection
}

func (c *collectorTuner) restore() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.restored = true
	debug.SetGCPercent(c.previous)
	debug.SetMemoryLimit(c.previousLimit)
}
