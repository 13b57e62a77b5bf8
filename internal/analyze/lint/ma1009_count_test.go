package lint

import (
	"fmt"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestTLSMismatchCountsTheClientsOfEveryNamespace(t *testing.T) {
	const clients = mostJudged + 3
	text := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/web"}.String() +
		meshtest.Object("Service", "shop/web", "selector: {app: web}", "ports: [{name: http, port: 8080}]") +
		meshtest.Object("PeerAuthentication", "shop/strict", "mtls: {mode: STRICT}") +
		meshtest.Object("DestinationRule", "shop/web", "host: web", "trafficPolicy: {tls: {mode: DISABLE}}")
	for i := range clients {
		namespace := fmt.Sprint("team", i)
		text += meshtest.Namespaces(namespace) + meshtest.Workload{Name: namespace + "/client"}.String()
	}
	report, err := Run(meshtest.Load(t, text)[0], Options{Rules: []*Rule{tlsMismatch}})
	if err != nil {
		t.Fatal(err)
	}
	if len(report.Findings) != 1 || report.Findings[0].Proxies != clients+1 { // the server can also call its own Service
		t.Errorf("got %+v, want one finding for %d proxies", report.Findings, clients+1)
	}
}
