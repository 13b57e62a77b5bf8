package bigmesh_test

import (
	"fmt"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
)

// BenchmarkAccess measures access on 1,000 services, of which a quarter have an AuthorizationPolicy. It compares the cost
// with that of scope, and with that of access on a mesh of a tenth of the size.
func BenchmarkAccess(b *testing.B) {
	w := newWorkspace(b)
	for _, shape := range []string{"open", "scoped"} {
		generate := func(divisor int) string {
			file := fmt.Sprintf("%s-%d.snap", shape, divisor)
			args, s := "-shape "+shape, bigmesh.Shapes[shape]
			for name, size := range map[string]int{
				"namespaces": s.Namespaces, "services": s.Services, "endpoints": s.Endpoints, "proxies": s.Proxies, "sidecars": s.Sidecars,
				"rules": s.Rules, "virtualservices": s.VirtualServices, "external": s.External, "policies": s.Services / 4,
			} {
				args += fmt.Sprintf(" -%s %d", name, size/divisor)
			}
			w.run(b, w.generator, args+" -format snap -o "+file)
			return file
		}
		full, tenth := generate(1), generate(10)
		b.Run(shape, func(b *testing.B) { w.compare(b, "access -f "+full, "scope -f "+full, "times-scope") })
		b.Run(shape+"-json", func(b *testing.B) { w.compare(b, "access -o json -f "+full, "scope -f "+full, "times-scope") })
		b.Run(shape+"-growth", func(b *testing.B) { w.compare(b, "access -f "+full, "access -f "+tenth, "times-tenth") })
	}
}
