package audit

import (
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// SetBatches makes runs cut into batches of that many proxies, until undo is called.
func SetBatches(proxies int) (undo func()) {
	least, most := leastBatch, mostBatches
	leastBatch, mostBatches = proxies, 1000
	return func() {
		leastBatch, mostBatches = least, most
	}
}

// Touches is which namespaces' proxies Change computes for a mesh, and whether
// those alone.
func (c *Computation) Touches(snap *snapshot.Snapshot) (map[string]bool, bool) {
	r := newRun(mesh.New(snap), c.options, nil)
	if err := r.listObjects(); err != nil {
		return nil, false
	}
	return c.touched(r)
}

// UseWorker makes every run use a second goroutine, until undo is called.
func UseWorker() (undo func()) {
	previous := usesWorker
	usesWorker = func(int) bool { return true }
	return func() { usesWorker = previous }
}
