package rejected_test

import (
	"maps"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/analyze/rejected"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// Envoy's cluster.proto requires a dns_refresh_rate above 1 ms.
func TestSearchNamesThePatchOfEachProxy(t *testing.T) {
	manifests := meshtest.Namespaces("shop", "pay") + meshtest.Workload{Name: "shop/web", Replicas: 2}.String() +
		meshtest.Workload{Name: "pay/ledger"}.String() + meshtest.Object("EnvoyFilter", "shop/dns", "configPatches: ["+
		"{applyTo: CLUSTER, patch: {operation: MERGE, value: {connect_timeout: 1s}}}, "+
		"{applyTo: CLUSTER, patch: {operation: MERGE, value: {dns_refresh_rate: 0.0001s}}}]")
	computed, err := audit.Compute(meshtest.Load(t, manifests)[0], audit.Options{Details: true})
	if err != nil {
		t.Fatal(err)
	}
	ways := follow.FromAudit(computed.Mesh(), computed.Audit)
	search := rejected.NewSearch(ways.Network(), computed.Audit, func() *cause.Finder { return cause.New(computed.Mesh(), ways) })
	got := map[string]int{}
	for _, proxy := range search.Proxies {
		found, _ := search.Check(proxy)
		for _, f := range rejected.Add(nil, found...) {
			got[proxy.Workload+" "+f.Object.Name+" "+f.Field] += proxy.Group.Proxies
		}
	}
	if want := map[string]int{"deployment/web dns spec.configPatches[1]": 2}; !maps.Equal(got, want) || search.Limited {
		t.Errorf("got %v, limited: %t, want %v", got, search.Limited, want)
	}
}
