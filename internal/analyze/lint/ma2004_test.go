package lint

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestMovingARuleOverwritesNoOther(t *testing.T) {
	const policy = "trafficPolicy: {connectionPool: {tcp: {maxConnections: 10}}}"
	mesh := meshtest.Namespaces("shop", "edge") + meshtest.Workload{Name: "shop/cart"}.String() +
		meshtest.Object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 80}]") +
		meshtest.Object("Service", "shop/web", "selector: {app: cart}", "ports: [{name: http, port: 80}]") +
		meshtest.Object("DestinationRule", "edge/limits", "host: cart.shop.svc.cluster.local", "exportTo: ['*']", policy)
	edgeWithoutClients := mesh + meshtest.Object("Sidecar", "edge/default", "egress: [{hosts: [./*]}]")
	for name, wantFixes := range map[string]int{"shop/other": 1, "shop/limits": 0} {
		text := edgeWithoutClients + meshtest.Object("DestinationRule", name, "host: web", policy)
		report, err := Run(meshtest.Load(t, text)[0], Options{Rules: []*Rule{destinationRuleNotConsulted}})
		if err != nil {
			t.Fatal(err)
		}
		if len(report.Findings) != 1 || len(report.Findings[0].Fix) != wantFixes {
			t.Errorf("beside %s: got %+v, want one finding with %d fixes", name, report.Findings, wantFixes)
		}
	}
}
