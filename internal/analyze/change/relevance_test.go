package change_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// categoriesAfterDeleting returns the categories of the findings for a host when an object is deleted.
func categoriesAfterDeleting(t *testing.T, rest, deleted, host string) (categories []result.CallFate) {
	t.Helper()
	rest += meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/web"}.String()
	revisions := audited(t, audit.Selection{}, rest+deleted, rest)
	for _, c := range findings(t, revisions[0], revisions[1], change.Options{}) {
		if c.Call.Host == host {
			categories = append(categories, c.Fate)
		}
	}
	return categories
}

// Deleting an ordinary VirtualService must not fail the gate just because port 80 stops working.
func TestMissingServicePort(t *testing.T) {
	rest := meshtest.Workload{Name: "shop/cart"}.String() +
		meshtest.Object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 9080}]") +
		meshtest.Object("Service", "shop/web", "selector: {app: web}", "ports: [{name: http, port: 80}]")
	for match, want := range map[string]result.CallFate{"name: all": result.CallUncalled, "match: [{port: 80}]": result.CallFails} {
		route := meshtest.Object("VirtualService", "shop/cart", "hosts: [cart]",
			"http: [{"+match+", route: [{destination: {host: cart, port: {number: 9080}}}]}]")
		if got := categoriesAfterDeleting(t, rest, route, "cart.shop.svc.cluster.local"); !slices.Equal(got, []result.CallFate{want}) {
			t.Errorf("%s: got %v, want %s", match, got, want)
		}
	}
}

// With resolution NONE, a TCP ServiceEntry opens its port to every host. With DNS, they all reach the wrong server.
func TestPortOpenedByServiceEntry(t *testing.T) {
	for resolution, want := range map[string][]result.CallFate{"NONE": {result.CallFails}, "DNS": nil} {
		entry := meshtest.Object("ServiceEntry", "shop/partner", "hosts: [api.partner.example]", "resolution: "+resolution,
			"ports: [{number: 443, name: api, protocol: TCP}]")
		got := categoriesAfterDeleting(t, meshtest.MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}"), entry, "*")
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", resolution, got, want)
		}
	}
}
