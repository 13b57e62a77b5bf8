package xds_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// TestGatewayWithoutCanonicalName has two pods of a gateway of which only one has
// the label of the canonical name, in which the other's tag is "unknown": 7 letters
// for 2, once in the one listener.
func TestGatewayWithoutCanonicalName(t *testing.T) {
	const text = `
apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data:
  mesh: |
    enableTracing: true
    defaultProviders: {tracing: [zipkin]}
    extensionProviders: [{name: zipkin, zipkin: {service: web.edge.svc.cluster.local, port: 80}}]
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: edge}
spec: {selector: {app: web}, clusterIP: 10.0.0.1, ports: [{name: http, port: 80}]}
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {name: gw, namespace: edge}
spec:
  selector: {app: gw}
  servers: [{port: {number: 8080, name: http, protocol: HTTP}, hosts: ["*"]}]
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: web, namespace: edge}
spec: {hosts: ["*"], gateways: [gw], http: [{route: [{destination: {host: web}}]}]}
---
apiVersion: v1
kind: Pod
metadata: {name: with, namespace: edge, labels: {app: gw, service.istio.io/canonical-name: gw}}
spec: {containers: [{name: istio-proxy, image: proxyv2, args: [proxy, router]}]}
status: {phase: Running, podIP: 10.1.0.1, podIPs: [{ip: 10.1.0.1}]}
---
apiVersion: v1
kind: Pod
metadata: {name: without, namespace: edge, labels: {app: gw}}
spec: {containers: [{name: istio-proxy, image: proxyv2, args: [proxy, router]}]}
status: {phase: Running, podIP: 10.1.0.2, podIPs: [{ip: 10.1.0.2}]}
`
	read, err := load.Bytes(t.Context(), "gateways.yaml", []byte(text), "")
	if err != nil || len(read.Diagnostics) > 0 {
		t.Fatal(err, read.Diagnostics)
	}
	view := mesh.New(read.Snapshot()).Views[0]
	got := project(view, view.Proxies)
	with, without := got["edge/with"]["lds 0.0.0.0_8080"], got["edge/without"]["lds 0.0.0.0_8080"]
	if with == 0 || without != with+5 {
		t.Errorf("the listener has %d bytes with the label and %d without; of %v", with, without, got)
	}
}
