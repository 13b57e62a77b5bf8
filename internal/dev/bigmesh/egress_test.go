package bigmesh_test

import (
	"fmt"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// BenchmarkEgress measures lint, and the diff that adds a host, relative to scope. 500 hosts share an egress gateway.
func BenchmarkEgress(b *testing.B) {
	w := newWorkspace(b)
	for _, shape := range []meshtest.Egress{{}, {Workloads: true}, {Originates: true}, {Originates: true, Workloads: true}} {
		b.Run(fmt.Sprintf("originates=%t/workloads=%t", shape.Originates, shape.Workloads), func(b *testing.B) {
			shape.Hosts = 500
			w.write(b, "base.yaml", shape.String())
			shape.Hosts++
			w.write(b, "head.yaml", shape.String())
			b.Run("lint", func(b *testing.B) { w.compare(b, "lint -f base.yaml", "scope -f base.yaml", "times-scope") })
			b.Run("diff", func(b *testing.B) { w.compare(b, "diff base.yaml head.yaml", "scope -f base.yaml", "times-scope") })
		})
	}
}
