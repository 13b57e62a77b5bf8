package lint

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestOriginationIsCheckedForEachTeamsRule(t *testing.T) {
	team := func(namespace, tls string) string {
		return meshtest.Namespaces(namespace) + meshtest.Workload{Name: namespace + "/client"}.String() +
			meshtest.Object("DestinationRule", namespace+"/vault", "host: vault.a.svc.cluster.local", "exportTo: [.]",
				"trafficPolicy: {tls: {mode: SIMPLE, "+tls+"}}")
	}
	const privateCA = "caCertificates: /etc/certs/ca.pem"
	text := team("a", privateCA) + team("b", "") + team("c", privateCA) +
		meshtest.Workload{Name: "a/vault", Labels: `sidecar.istio.io/inject: "false"`}.String() +
		meshtest.Object("Service", "a/vault", "selector: {app: vault}", "ports: [{name: http, port: 8200}]")
	report, err := Run(meshtest.Load(t, text)[0], Options{Rules: []*Rule{originationFails}})
	if err != nil {
		t.Fatal(err)
	}
	if len(report.Findings) != 1 || report.Findings[0].Object.Namespace != "b" {
		t.Errorf("got %+v, want one finding for the rule that trusts only public CAs", report.Findings)
	}
}
