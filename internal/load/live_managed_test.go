package load_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/apistub"
	"github.com/mesh-audit/mesh-audit/internal/load"
)

// A managed control plane has no Deployment and a webhook with a URL. Other products also serve paths that start with /inject.
func TestLiveManagedControlPlane(t *testing.T) {
	_, config := apistub.New(t, `apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: istiod-asm-managed, labels: {istio.io/rev: asm-managed}}
webhooks: [{name: rev.namespace.sidecar-injector.istio.io, clientConfig: {url: "https://control-plane.example/inject"}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: agent}
webhooks: [{name: config.agent.example, clientConfig: {service: {namespace: monitoring, name: agent, path: /injectconfig}}}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: istio-asm-managed, namespace: istio-system}
data: {mesh: "accessLogFile: /dev/stdout"}`)
	s, err := load.Live(t.Context(), load.LiveOptions{Config: config})
	if err != nil {
		t.Fatal(err)
	}
	if len(s.ConfigMaps) != 1 || len(s.Webhooks) != 1 {
		t.Errorf("want the mesh ConfigMap and Istio's webhook, got %v and %v", s.ConfigMaps, s.Webhooks)
	}
}
