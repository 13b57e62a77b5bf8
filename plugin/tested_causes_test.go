package plugin_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestCausesAreTestedForEachClient(t *testing.T) {
	clients := meshtest.Workload{Name: "billing/api", Replicas: 2}.String() + meshtest.Workload{Name: "shop/web", Replicas: 3}.String()
	servers := meshtest.MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}") + httpApplication("data/stock") +
		meshtest.Object("PeerAuthentication", "data/default", "mtls: {mode: STRICT}")
	base := meshtest.Namespaces("billing", "shop", "data") + clients + servers
	harmless := meshtest.Object("DestinationRule", "data/stock", "host: stock", "trafficPolicy: {connectionPool: {tcp: {maxConnections: 9}}}")
	sidecar := meshtest.Object("Sidecar", "billing/default", "egress: [{hosts: [./*]}]")
	deny := func(namespace string) string {
		return meshtest.Object("AuthorizationPolicy", "data/no-"+namespace, "action: DENY",
			"rules: [{from: [{source: {namespaces: ["+namespace+"]}}]}]")
	}
	const stock, exported = "kind: Service\nmetadata: {", "annotations: {networking.istio.io/exportTo: '.,billing'}, "
	for name, c := range map[string]struct {
		head   string
		causes []string
		text   string
	}{
		"a Sidecar": {base + sidecar, []string{"Sidecar billing/default"}, "from: 2 pods"},
		"a Sidecar and exportTo": {
			strings.Replace(base, stock, stock+exported, 1) + sidecar, []string{"Service data/stock", "Sidecar billing/default"}, "from: 5 pods",
		},
		"two namespaces": {
			meshtest.Namespace("billing") + meshtest.Namespace("shop") + meshtest.Namespace("data", "istio-injection: enabled", "team: a") +
				clients + servers,
			[]string{"Namespace /billing", "Namespace /shop"}, ", for different clients",
		},
		"two policies": {
			base + deny("billing") + deny("shop") + deny("other"),
			[]string{"AuthorizationPolicy data/no-billing", "AuthorizationPolicy data/no-shop"}, "",
		},
	} {
		var d result.Diff
		decodeReport(t, &d, "diff", "--base", manifestFile(t, base), "--head", manifestFile(t, c.head+harmless))
		var causes []string
		for _, in := range d.Inputs {
			if slices.ContainsFunc(d.Calls, func(call result.CallChange) bool {
				return call.Fate == result.CallFails && !call.Unconfirmed && slices.Contains(call.Causes, in.ID)
			}) {
				causes = append(causes, in.Ref().Kind+" "+in.Ref().Namespace+"/"+in.Ref().Name)
			}
		}
		_, output := diffManifests(t, base, c.head+harmless, "--all")
		if !slices.Equal(causes, c.causes) || !strings.Contains(strings.Join(strings.Fields(output), " "), c.text) {
			t.Errorf("%s: got %v, want %v and %q in\n%s", name, causes, c.causes, c.text, output)
		}
	}
}

func TestUnreachableDependencyCountsEveryReplica(t *testing.T) {
	client := meshtest.Workload{Name: "shop/web", Replicas: 6}.String()
	rest := meshtest.Namespaces("shop", "data") + meshtest.MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}") +
		httpApplication("data/stock") + meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [./*]}]")
	edited := strings.Replace(client, "image: app,", "image: app, env: [{name: STOCK_URL, value: 'http://stock.data:80'}],", 1)
	var d result.Diff
	decodeReport(t, &d, "diff", "--base", manifestFile(t, rest+client), "--head", manifestFile(t, rest+edited))
	if len(d.Calls) != 1 || d.Calls[0].Fate != result.CallUnreachable || d.Calls[0].Callers != 6 {
		t.Errorf("got %+v, want one unreachable request from 6 pods", d.Calls)
	}
}
