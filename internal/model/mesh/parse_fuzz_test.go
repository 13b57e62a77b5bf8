package mesh_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// FuzzParseSettings checks that a mesh configuration is either applied or rejected with a reason,
// and that the parsers of versions and networks do not panic.
func FuzzParseSettings(f *testing.F) {
	f.Add("outboundTrafficPolicy: {mode: REGISTRY_ONLY}\ndefaultConfig: {drainDuration: 1m, proxyMetadata: {A: b}}\n")
	f.Add("extensionProviders: [{name: a, envoyExtAuthzHttp: {service: a.b, port: 80}}]")
	f.Add("networks: {a: {endpoints: [{fromCidr: 10.0.0.0/8}], gateways: [{address: 10.0.0.1, port: 1}]}}")
	f.Add("kind: ConfigMap\ndata: {mesh: 'rootNamespace: a'}")
	f.Add("defaultConfig: {drainDuration: {minutes: 1}}")
	f.Add("1.30.3-distroless")
	f.Fuzz(func(t *testing.T, text string) {
		mesh.ParseVersion(text)
		mesh.ParseMeshNetworks(text)
		if inner, _, err := load.MeshConfig([]byte(text)); err == nil {
			text = inner
		}
		if config, _, problems := mesh.ApplyMeshConfig(text, mesh.DefaultMeshConfig()); config == nil && len(problems) == 0 {
			t.Error("rejected without a reason")
		}
	})
}
