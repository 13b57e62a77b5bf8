package bigmesh_test

import (
	"os"
	"testing"
)

// BenchmarkAmbient compares scope on 100,000 ambient pods with scope on 100,000 sidecars. It runs only if BIGMESH_LARGE is set.
func BenchmarkAmbient(b *testing.B) {
	if os.Getenv("BIGMESH_LARGE") == "" {
		b.Skip("takes a minute")
	}
	w := newWorkspace(b)
	w.run(b, w.generator, "-shape large -format snap -o sidecars.snap")
	w.run(b, w.generator, "-shape ambient -format snap -o ambient.snap")
	for b.Loop() {
		sidecarSeconds, sidecarMegabytes := w.run(b, w.plugin, "scope -f sidecars.snap")
		seconds, megabytes := w.run(b, w.plugin, "scope -f ambient.snap")
		b.ReportMetric(seconds, "cpu-s")
		b.ReportMetric(megabytes, "peak-MB")
		b.ReportMetric(seconds/sidecarSeconds, "cpu-times-sidecars")
		b.ReportMetric(megabytes/sidecarMegabytes, "memory-times-sidecars")
	}
}
