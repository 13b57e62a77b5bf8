package proxyless_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/model/proxyless"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Istio's injector splits the annotation at commas, and trims each name (pkg/kube/inject/inject.go, selectTemplates).
func TestIs(t *testing.T) {
	for _, c := range []struct {
		templates, generator string
		want                 bool
	}{
		{"", "", false},
		{"grpc-agent", "", true},
		{"grpc-simple", "", true},
		{"spire, grpc-agent", "", true},
		{"sidecar,grpc-web", "", false},
		{"custom", "grpc", true},
		{"", "grpc", true},
	} {
		pod := &snapshot.Pod{}
		pod.Annotations = map[string]string{"inject.istio.io/templates": c.templates}
		if c.generator != "" {
			pod.Proxy = &snapshot.ProxyContainer{Env: []snapshot.EnvVar{{Name: "ISTIO_META_GENERATOR", Value: c.generator}}}
		}
		if got := proxyless.Is(pod); got != c.want {
			t.Errorf("templates %q, generator %q: got %t, want %t", c.templates, c.generator, got, c.want)
		}
	}
}
