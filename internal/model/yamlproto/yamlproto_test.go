package yamlproto_test

import (
	"slices"
	"testing"

	meshconfig "istio.io/api/mesh/v1alpha1"

	"github.com/mesh-audit/mesh-audit/internal/model/yamlproto"
)

func TestApply(t *testing.T) {
	config := &meshconfig.ProxyConfig{MeshId: "kept", StatusPort: 1}
	fields, _ := yamlproto.Object("{drain_duration: 1m30s, meshId: null, statusPort: 0, tracing: {future: 1}}")
	unknown, rejected := yamlproto.Apply(fields, config, "config.")
	if !slices.Equal(unknown, []string{"config.tracing.future"}) || len(rejected) > 0 {
		t.Errorf("unknown %q, rejected %v", unknown, rejected)
	}
	if config.DrainDuration.GetSeconds() != 90 || config.MeshId != "kept" || config.StatusPort != 0 {
		t.Errorf("got %v", config)
	}
}

func TestInvalidValueChangesNothing(t *testing.T) {
	config := &meshconfig.ProxyConfig{}
	fields, _ := yamlproto.Object("{meshId: a, proxyMetadata: {A: true}}")
	_, rejected := yamlproto.Apply(fields, config, "")
	if len(rejected) != 1 || rejected[0].Field != "proxyMetadata.A" || config.MeshId != "" {
		t.Errorf("got %v, rejected %v", config, rejected)
	}
}
