package change_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Each edit in west leaves the proxies of the clients in east unchanged, so only the hash of the remote path can show it.
func TestShortcutsChangeNoReportOfAmbientClusters(t *testing.T) {
	read := func(cluster, address string) string {
		text, err := os.ReadFile("../../../examples/ambient-clusters/" + cluster + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		documents := slices.DeleteFunc(strings.Split(string(text), "---\n"), func(d string) bool { return strings.Contains(d, "IstioOperator") })
		istiod := strings.Replace(installation(cluster, true, ""), "env: [",
			"env: [{name: PILOT_ENABLE_AMBIENT, value: 'true'}, {name: AMBIENT_ENABLE_MULTI_NETWORK, value: 'true'}, ", 1)
		scopes := meshtest.MeshConfig(`serviceScopeConfigs: [{scope: GLOBAL, servicesSelector: {matchLabels: {istio.io/global: "true"}}}]`)
		const spec = "spec:\n  gatewayClassName: istio-east-west"
		addresses := "addresses: [{type: IPAddress, value: " + address + "}]"
		return strings.Replace(strings.Join(documents, "---\n")+istiod+scopes, spec, "status: {"+addresses+"}\n"+spec+"\n  "+addresses, 1)
	}
	east, west := read("east", "198.51.100.1"), read("west", "198.51.100.2")
	gateway := "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: istio-eastwestgateway}]"
	const firstObject = "apiVersion: v1\n"
	list := []textEdit{
		{"cart:1.0", "cart:1.1", false},
		{"sa/web", "sa/other", true},
		{`"true", istio.io/use-waypoint`, `"false", istio.io/use-waypoint`, true},
		{`{istio.io/global: "true"}`, `{istio.io/global: "true", istio.io/use-waypoint: waypoint}`, true},
		{"port: 80,", "port: 81,", true},
		{firstObject, meshtest.Object("AuthorizationPolicy", "shop/none", "selector: {matchLabels: {app: reviews}}") +
			"---\n" + firstObject, true},
		{firstObject, meshtest.Object("AuthorizationPolicy", "istio-system/no-web", gateway, "action: DENY",
			"rules: [{from: [{source: {principals: [cluster.local/ns/shop/sa/web]}}]}]") + "---\n" + firstObject, true},
		{firstObject, meshtest.Object("NetworkPolicy", "shop/internal", "podSelector: {}", "ingress: [{from: [{podSelector: {}}]}]") +
			"---\n" + firstObject, true},
		{firstObject, meshtest.Object("NetworkPolicy", "istio-system/closed",
			"podSelector: {matchLabels: {gateway.networking.k8s.io/gateway-name: istio-eastwestgateway}}") + "---\n" + firstObject, true},
	}
	checkTextEdits(t, west, list, func(s *snapshot.Snapshot) *snapshot.Snapshot { return joinClusters(meshtest.Load(t, east)[0], s) })
}
