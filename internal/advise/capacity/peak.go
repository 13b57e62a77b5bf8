package capacity

import "github.com/mesh-audit/mesh-audit/audit/result"

// PeakMemory estimates the peak memory in bytes of one istiod pod with that many connections.
func PeakMemory(estimate *result.Istiod, connections int) int64 {
	e := &istiod{Istiod: *estimate}
	load := e.loadOf(&e.Load, float64(connections), &e.Settings)
	return int64(load.peak())
}
