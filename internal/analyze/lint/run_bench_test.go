package lint

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
)

// BenchmarkRunWithFixes includes the trials of the fixes on excerpts.
func BenchmarkRunWithFixes(b *testing.B) {
	snap := snapshotOf(bigmesh.Shape{
		Namespaces: 50, Services: 1000, Endpoints: 2000, Proxies: 1000, Gateways: 1, VirtualServices: 100, Rules: 100, Policies: 50, Faults: 20,
	})
	for b.Loop() {
		_, err := Run(snap, Options{FixesPerRule: 3})
		if err != nil {
			b.Fatal(err)
		}
	}
}
