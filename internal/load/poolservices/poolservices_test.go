package poolservices_test

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/poolservices"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const manifests = `
apiVersion: inference.networking.k8s.io/v1
kind: InferencePool
metadata: {name: chat, namespace: llm}
spec:
  selector: {matchLabels: {app: chat}}
  targetPorts: [{number: 8000}, {number: 8001}]
  appProtocol: kubernetes.io/h2c
  endpointPickerRef: {name: picker, port: {number: 9002}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: chat, namespace: llm}
spec:
  parentRefs: [{name: elsewhere}]
  rules: [{backendRefs: [{group: inference.networking.k8s.io, kind: InferencePool, name: chat}]}]
`

// The ports follow translateShadowServiceToService in each release of Istio.
func TestPortsByVersion(t *testing.T) {
	files, err := load.Bytes(t.Context(), "pool.yaml", []byte(manifests), "")
	if err != nil {
		t.Fatal(err)
	}
	for version, want := range map[string]string{
		"1.27.9": "",
		"1.28.0": "port0 54321:8000 ;port1 54322:8001 ;",
		"1.30.0": "http-0 54321:8000 ;http-1 54322:8001 ;",
		"1.30.1": "http-0 54321:8000 kubernetes.io/h2c;http-1 54322:8001 kubernetes.io/h2c;",
	} {
		got := ""
		for _, generated := range poolservices.Generate(files, snapshot.Overrides{IstioVersion: version}) {
			service, _ := generated.Obj.(*corev1.Service)
			for _, port := range service.Spec.Ports {
				got += fmt.Sprintf("%s %d:%d %s;", port.Name, port.Port, port.TargetPort.IntVal, ptr.Deref(port.AppProtocol, ""))
			}
		}
		if got != want {
			t.Errorf("Istio %s: got %q, want %q", version, got, want)
		}
	}
}
