package lint

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestIdleSubsetKeepsItsLabels(t *testing.T) {
	text := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/web"}.String() +
		strings.Replace(meshtest.Workload{Name: "shop/cart-v1"}.String(), "replicas: 1", "replicas: 0", 1) +
		meshtest.Object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 80}]") +
		meshtest.Object("DestinationRule", "shop/cart", "host: cart", "subsets: [{name: v1, labels: {version: v1}}]") +
		meshtest.Object("VirtualService", "shop/cart", "hosts: [cart]", "http: [{route: [{destination: {host: cart, subset: v1}}]}]")
	report, err := Run(meshtest.Load(t, text)[0], Options{Rules: []*Rule{subsetEmpty}})
	if err != nil {
		t.Fatal(err)
	}
	if len(report.Findings) != 1 || strings.Contains(report.Findings[0].Cause, "Did you mean") {
		t.Errorf("got %+v, want one finding that suggests no other labels", report.Findings)
	}
}
