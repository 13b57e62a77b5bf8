package injector

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func viewOf(version string) *mesh.View {
	return mesh.New(&snapshot.Snapshot{Overrides: snapshot.Overrides{IstioVersion: version}}).Views[0]
}

// The expected results are those of Istio's pkg/kube/inject/validate.go in each release.
func TestCheck(t *testing.T) {
	for _, test := range []struct {
		version, annotation, value string
		rejected                   bool
	}{
		{"1.31.0", traffic + "excludeOutboundIPRanges", "10.0.0.0/8,fd00::/8", false},
		{"1.31.0", traffic + "excludeOutboundIPRanges", "10.0.0.0/8, 11.0.0.0/8", true},
		{"1.31.0", traffic + "excludeOutboundIPRanges", "*", true},
		{"1.31.0", traffic + "includeOutboundIPRanges", "*", false},
		{"1.31.0", traffic + "excludeOutboundPorts", " 80, 443", false},
		{"1.31.0", traffic + "excludeOutboundPorts", "80-90", true},
		{"1.31.0", traffic + "includeInboundPorts", "", false},
		{"1.31.0", "sidecar.istio.io/proxyMemory", "128MB", true},
		{"1.31.0", "proxy.istio.io/config", "concurrency: 2", false},
		{"1.31.0", "proxy.istio.io/config", "concurrency: two", true},
		// The template in injection-template.yaml ranges over the result of fromJSON, which is a string after an error.
		{"1.31.0", "sidecar.istio.io/userVolume", `{"certs": {"secret": {"secretName": "certs"}}}`, false},
		{"1.31.0", "sidecar.istio.io/userVolume", `[{"name": "certs", "emptyDir": {}}]`, false},
		{"1.31.0", "sidecar.istio.io/userVolume", `{certs: {emptyDir: {}}}`, true},
		{"1.31.0", "sidecar.istio.io/userVolumeMount", `"certs"`, true},
		{"1.29.6", traffic + "excludeInterfaces", "eth+", false},
		{"1.30.0", traffic + "excludeInterfaces", "eth+", true},
	} {
		if got := Check(viewOf(test.version), map[string]string{test.annotation: test.value}); (got != nil) != test.rejected {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}

func FuzzCheck(f *testing.F) {
	f.Add("10.0.0.0/8,80")
	view := viewOf("1.31.0")
	f.Fuzz(func(t *testing.T, value string) {
		for name := range checks {
			if got := Check(view, map[string]string{name: value}); got != nil && (got.Annotation != name || got.Problem == "") {
				t.Errorf("%s: %q: got %+v", name, value, got)
			}
		}
	})
}

// Kubernetes requires that a request is less than or equal to its limit.
func TestInvalidResources(t *testing.T) {
	for _, test := range []struct {
		request, limit string
		rejected       bool
	}{{"256Mi", "128Mi", true}, {"1Gi", "1024Mi", false}, {"1Gi", "1G", true}, {"256Mi", "", false}, {"", "-1Gi", true}, {"-1", "", true}} {
		annotations := map[string]string{"sidecar.istio.io/proxyMemory": test.request, "sidecar.istio.io/proxyMemoryLimit": test.limit}
		if got := InvalidResources(annotations); (got != nil) != test.rejected {
			t.Errorf("request %s, limit %s: got %v", test.request, test.limit, got)
		}
	}
}
