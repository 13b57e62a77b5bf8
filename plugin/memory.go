package plugin

import (
	"os"
	"runtime"
	"runtime/debug"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// tuneCollector adapts the garbage collector to a diff of a large mesh, unless the user has tuned it.
func tuneCollector(snap *snapshot.Snapshot) (restore func()) {
	const (
		manyPods, veryManyPods = 1000, 100_000
		// Nearly everything that a diff allocates at first stays alive, so an early collection is wasted.
		firstGrowthPercent = 400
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
	previous := debug.SetGCPercent(firstGrowthPercent)
	restore = sync.OnceFunc(func() { debug.SetGCPercent(previous) })
	runtime.AddCleanup(new(*int), func(restore func()) { restore() }, restore) // runs after the next collection
	return restore
}
