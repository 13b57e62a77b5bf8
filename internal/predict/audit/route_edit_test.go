package audit_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// The lists take memory for each namespace and service. TestChangeIsRun checks their contents.
func TestRouteEditKeepsTheOtherLists(t *testing.T) {
	manifests := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/cart"}.String() +
		meshtest.Object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 80}]")
	route := func(timeout string) string {
		return meshtest.Object("VirtualService", "shop/cart", "hosts: [cart]",
			"http: [{timeout: "+timeout+", route: [{destination: {host: cart}}]}]")
	}
	snapshots := meshtest.Load(t, manifests+route("1s"), manifests+route("2s"), manifests+"\n# The route moves.\n"+route("2s"))
	base, err := audit.Compute(snapshots[0], audit.Options{Details: true})
	if err != nil {
		t.Fatal(err)
	}
	for i, edited := range snapshots[1:] {
		head, err := base.Change(edited, nil)
		if err != nil {
			t.Fatal(err)
		}
		before, after := base.Audit.Scopes[0].Resources, head.Audit.Scopes[0].Resources
		for _, xdsType := range []string{"cds", "eds", "lds"} {
			if xdslist.KeyOf(*before.Of(xdsType)) != xdslist.KeyOf(*after.Of(xdsType)) {
				t.Errorf("edit %d: the head has its own %s list", i, xdsType)
			}
		}
	}
}
