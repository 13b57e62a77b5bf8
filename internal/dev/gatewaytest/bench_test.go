package gatewaytest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// BenchmarkFirstRoutes adds the first routes to a missing Gateway. The time per route should not grow with their number.
func BenchmarkFirstRoutes(b *testing.B) {
	for _, count := range []int{100, 1000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			base := meshtest.Namespaces("shop") + workload("shop/web") +
				meshtest.Object("Service", "shop/web", "selector: {app: web}", "ports: [{name: http, port: 80}]")
			var routes strings.Builder
			for i := range count {
				routes.WriteString(meshtest.Object("VirtualService", fmt.Sprint("shop/site-", i), fmt.Sprintf("hosts: [site-%d.example.com]", i),
					"gateways: [edge/public]", "exportTo: [istio-ingress]", "http: [{route: [{destination: {host: web}}]}]"))
			}
			for b.Loop() {
				if status, report := diff(b, base, base+routes.String()); status != passes {
					b.Fatal(report)
				}
			}
			b.ReportMetric(b.Elapsed().Seconds()*1000/float64(b.N*count), "ms/route")
		})
	}
}
