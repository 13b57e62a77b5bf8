package plugin_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// An ExternalName Service only adds a name to the routes of its target (Istio pilot/pkg/model/sidecar.go, matchingAliasService).
func TestFailureOfAnAliasNamesItsTarget(t *testing.T) {
	sidecar := func(hosts string) string {
		return meshtest.Object("Sidecar", "app/default", "egress: [{hosts: [./*, istio-system/*"+hosts+"]}]")
	}
	ledger := appWithService("core/ledger")
	const target, alias, noPort = "core/ledger.core.svc.cluster.local", "core/ledger.app.svc.cluster.local", "has no port"
	hidden := replacedOnce(t, ledger, "kind: Service\nmetadata: {",
		"kind: Service\nmetadata: {annotations: {networking.istio.io/exportTo: .}, ")
	mesh := meshtest.Namespaces("app", "core") + clientOf("app/web", "http://ledger", "") +
		meshtest.Object("PeerAuthentication", "istio-system/default", "mtls: {mode: STRICT}") +
		meshtest.Object("Service", "app/ledger", "type: ExternalName", "externalName: ledger.core.svc.cluster.local")
	runLawCases(t, mesh, []lawCase{
		{name: "namespace imported", base: ledger, head: ledger + sidecar(", core/*")},
		{name: "both imported", base: ledger, head: ledger + sidecar(", "+target+", "+alias)},
		{name: "not imported", base: ledger, head: ledger + sidecar(""), want: breaks, absent: noPort,
			pattern: "The check passes with it.*" + alias},
		{name: "alias not imported", base: ledger, head: ledger + sidecar(", "+target), want: breaks, absent: noPort,
			pattern: "but not its alias.*The check passes with it.*" + alias},
		{name: "not exported", base: ledger, head: hidden, want: breaks, absent: noPort, pattern: "exportTo"},
	})
}
