package plugin

import (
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
		// Nearly everything that a diff allocates at first stays alive, so an early collection is wasted.
		// The first one runs at this heap size, which includes the ballast and keeps the process within 1 GB.
		firstCollectionBytes = 800 << 20
		maxGrowthPercent     = 500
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
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	growth := int(100*firstCollectionBytes/max(live[0].Value.Uint64(), 1<<20)) - 100 //nolint:gosec // at most 80,000
	previous := debug.SetGCPercent(min(max(growth, 100), maxGrowthPercent))
	restore = sync.OnceFunc(func() { debug.SetGCPercent(previous) })
	runtime.AddCleanup(new(*int), func(restore func()) { restore() }, restore) // runs after the next collection
	return restore
}
