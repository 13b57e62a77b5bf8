// Package inference builds the Envoy configuration with which a gateway lets an InferencePool's picker choose endpoints (GWA-55).
package inference

import (
	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	extprocv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_proc/v3"
	overridev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/load_balancing_policies/override_host/v3"
	roundrobinv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/load_balancing_policies/round_robin/v3"
	metadatav3 "github.com/envoyproxy/go-control-plane/envoy/type/metadata/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

// FilterName is the name of the HTTP filter that calls a picker.
const FilterName = "envoy.filters.http.ext_proc"

const metadataNamespace = "envoy.lb"

// Filter does nothing unless a route overrides it, so its cluster never exists (Istio pilot/pkg/xds/filters/filters.go).
var Filter = envoy.HTTPFilter(FilterName, envoy.ToAny(&extprocv3.ExternalProcessor{
	GrpcService:      &corev3.GrpcService{TargetSpecifier: grpcCluster("dummy"), Timeout: &durationpb.Duration{Seconds: 10}},
	FailureModeAllow: true,
	MessageTimeout:   &durationpb.Duration{Seconds: 1000},
	ProcessingMode: &extprocv3.ProcessingMode{
		RequestHeaderMode: extprocv3.ProcessingMode_SKIP, ResponseHeaderMode: extprocv3.ProcessingMode_SKIP,
	},
	MetadataOptions: &extprocv3.MetadataOptions{
		ForwardingNamespaces: &extprocv3.MetadataOptions_MetadataNamespaces{Untyped: []string{metadataNamespace}},
		ReceivingNamespaces:  &extprocv3.MetadataOptions_MetadataNamespaces{Untyped: []string{metadataNamespace}},
	},
}))

// Disabled turns Filter off for a backend that shares a rule with a pool.
var Disabled = envoy.ToAny(&extprocv3.ExtProcPerRoute{Override: &extprocv3.ExtProcPerRoute_Disabled{Disabled: true}})

func grpcCluster(name string) *corev3.GrpcService_EnvoyGrpc_ {
	return &corev3.GrpcService_EnvoyGrpc_{EnvoyGrpc: &corev3.GrpcService_EnvoyGrpc{ClusterName: name}}
}

// RouteOverride makes Filter stream requests and responses to a pool's picker (Istio pilot/pkg/networking/core/route/route.go).
func RouteOverride(pool *gatewayapi.Pool, behaviors *gatewayapi.Behaviours) *anypb.Any {
	const send, stream = extprocv3.ProcessingMode_SEND, extprocv3.ProcessingMode_FULL_DUPLEX_STREAMED
	picker := grpcCluster(envoy.OutboundCluster(pool.PickerPort, "", pool.PickerHost))
	if behaviors.PickerAuthority {
		picker.EnvoyGrpc.Authority = pool.PickerHost
	}
	return envoy.ToAny(&extprocv3.ExtProcPerRoute{Override: &extprocv3.ExtProcPerRoute_Overrides{Overrides: &extprocv3.ExtProcOverrides{
		GrpcService:      &corev3.GrpcService{TargetSpecifier: picker},
		FailureModeAllow: wrapperspb.Bool(pool.FailsOpen),
		ProcessingMode: &extprocv3.ProcessingMode{
			RequestHeaderMode: send, RequestBodyMode: stream, RequestTrailerMode: send,
			ResponseHeaderMode: send, ResponseBodyMode: stream, ResponseTrailerMode: send,
		},
	}}})
}

// SetLoadBalancer makes a cluster use the picker's choice, and otherwise round robin (Istio's applyOverrideHostPolicy).
func SetLoadBalancer(c *clusterv3.Cluster, behaviors *gatewayapi.Behaviours) {
	if c.GetCommonLbConfig().GetLocalityWeightedLbConfig() != nil {
		c.CommonLbConfig.LocalityConfigSpecifier = nil
	}
	override := &overridev3.OverrideHost{
		OverrideHostSources: []*overridev3.OverrideHost_OverrideHostSource{{Metadata: metadataKey("x-gateway-destination-endpoint")}},
		FallbackPolicy:      policy("round_robin", &roundrobinv3.RoundRobin{}),
	}
	if behaviors.PoolServedEndpoint {
		override.SelectedHostKey = metadataKey("x-gateway-destination-endpoint-served")
	}
	c.LbPolicy = clusterv3.Cluster_CLUSTER_PROVIDED
	c.LoadBalancingPolicy = policy("override_host", override)
}

func metadataKey(name string) *metadatav3.MetadataKey {
	segment := &metadatav3.MetadataKey_PathSegment{Segment: &metadatav3.MetadataKey_PathSegment_Key{Key: name}}
	return &metadatav3.MetadataKey{Key: metadataNamespace, Path: []*metadatav3.MetadataKey_PathSegment{segment}}
}

func policy(name string, config proto.Message) *clusterv3.LoadBalancingPolicy {
	extension := &corev3.TypedExtensionConfig{Name: "envoy.load_balancing_policies." + name, TypedConfig: envoy.ToAny(config)}
	return &clusterv3.LoadBalancingPolicy{Policies: []*clusterv3.LoadBalancingPolicy_Policy{{TypedExtensionConfig: extension}}}
}
