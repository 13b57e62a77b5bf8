package inference_test

import (
	"bytes"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/inference"
)

// Istio 1.30 added the key (istio/istio#59538). The recordings in testdata/oracle check the rest of the configuration.
func TestServedEndpointKey(t *testing.T) {
	for minor, want := range map[int]bool{29: false, 30: true} {
		cluster := &clusterv3.Cluster{}
		behaviors := mesh.BehavioursOf(mesh.Version{Major: 1, Minor: minor})
		inference.SetLoadBalancer(cluster, &behaviors.GatewayAPI)
		config := cluster.GetLoadBalancingPolicy().GetPolicies()[0].GetTypedExtensionConfig().GetTypedConfig()
		if got := bytes.Contains(config.GetValue(), []byte("x-gateway-destination-endpoint-served")); got != want {
			t.Errorf("Istio 1.%d: got %t", minor, got)
		}
	}
}
