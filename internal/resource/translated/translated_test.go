package translated_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/resource/translated"
)

func TestKind(t *testing.T) {
	for kind, want := range map[string]string{
		"HTTPRoute": "VirtualService", "KubernetesGateway": "Gateway", "Gateway.gateway.networking.k8s.io": "Gateway", "Gateway": "",
	} {
		if got := translated.Kind(kind); got != want {
			t.Errorf("%s: got %q, want %q", kind, got, want)
		}
	}
}
