package suggest

import (
	"fmt"
	"strings"
	"testing"
)

// A waypoint has no endpoints for a Service that is not exported to the waypoint's namespace.
func TestExportToIncludesWaypointNamespace(t *testing.T) {
	mesh := baseMesh() + deployment("data/db", 12, "") + deployment("api/big", 10, "") + `
---
apiVersion: v1
kind: Service
metadata: {namespace: data, name: db, labels: {istio.io/use-waypoint: shared, istio.io/use-waypoint-namespace: edge}}
spec: {clusterIP: None, selector: {app: db}, ports: [{name: tcp, port: 5432}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: edge, name: shared}
spec:
  gatewayClassName: istio-waypoint
  listeners: [{name: mesh, port: 15008, protocol: HBONE, allowedRoutes: {namespaces: {from: All}}}]
`
	r := run(t, mesh, webToA+"shop,web,db.data\n", Options{All: true})
	if notes := fmt.Sprint(r.Notes); !strings.Contains(notes, `exportTo=".,edge,shop"`) || strings.Contains(notes, gatewayFilterFlag) {
		t.Errorf("notes: %s; skipped: %v", notes, r.Skipped)
	}
	for _, p := range r.Proposals {
		if p.Object.Namespace == "edge" {
			t.Error("a Sidecar was proposed for a namespace that has only a waypoint")
		}
	}
}
