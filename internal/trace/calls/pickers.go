package calls

import (
	"slices"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	extprocv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_proc/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
)

// isEndpointPicker recognizes the filter that istiod adds for InferencePools, by the name of its placeholder cluster.
func isEndpointPicker(config *anypb.Any) bool {
	filter, _ := unpack(config, (*extprocv3.ExternalProcessor)(nil)).(*extprocv3.ExternalProcessor)
	isIdle := filter.GetProcessingMode().GetRequestHeaderMode() == extprocv3.ProcessingMode_SKIP
	return isIdle && filter.GetGrpcService().GetEnvoyGrpc().GetClusterName() == "dummy"
}

// hasBackendConfig reports whether one of a route's weighted clusters configures a filter.
func hasBackendConfig(route *routev3.Route, filter string) bool {
	return slices.ContainsFunc(route.GetRoute().GetWeightedClusters().GetClusters(), func(c *routev3.WeightedCluster_ClusterWeight) bool {
		return c.GetTypedPerFilterConfig()[filter] != nil
	})
}

// toBackend continues a trail with a weighted cluster, which can be nil.
// Of the filters that the cluster configures, only the one that calls endpoint pickers is simulated.
func (t trail) toBackend(backend *routev3.WeightedCluster_ClusterWeight, pickerFilter string) trail {
	config := backend.GetTypedPerFilterConfig()[pickerFilter]
	if config == nil {
		return t.mayBe(unsimulated(backend))
	}
	override, _ := unpack(config, (*extprocv3.ExtProcPerRoute)(nil)).(*extprocv3.ExtProcPerRoute)
	if override.GetDisabled() {
		t.steps = slices.Clone(t.steps) // the other backends share them
		t.used = nil
		i := slices.IndexFunc(t.steps, func(s Step) bool { return s.Stage == HTTPFilter && s.Name == pickerFilter })
		t.steps[i].Note = "is disabled for this backend"
	}
	rest := proto.CloneOf(backend)
	delete(rest.TypedPerFilterConfig, pickerFilter)
	return t.mayBe(unsimulated(rest))
}
