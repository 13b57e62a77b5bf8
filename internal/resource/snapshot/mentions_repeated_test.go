package snapshot_test

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func TestEqualConfigMapsShareNothing(t *testing.T) {
	for _, name := range []string{"first", "second"} {
		configMap := &corev1.ConfigMap{Data: map[string]string{"CART_URL": "http://cart:8080"}}
		configMap.Name = name
		b := snapshot.NewBuilder()
		b.AddConfigMap(configMap, result.Source{File: name + ".yaml"}, nil)
		config := b.Build().AppConfigs[0]
		isCart := func(a snapshot.Address) bool { return a.Host == "cart" && a.Port == 8080 }
		if config.Object.Name != name || config.Object.Source.File != name+".yaml" || !slices.ContainsFunc(config.Addresses, isCart) {
			t.Errorf("%s: got %+v", name, config)
		}
		clear(config.Addresses)
	}
}
