package route

import (
	"slices"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/types/known/anypb"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/inference"
)

// setPickers names the endpoint pickers of a rule's InferencePools (GWA-55; Istio pilot/pkg/networking/core/route/route.go).
func (b *Builder) setPickers(routes []*routev3.Route, in *networking.HTTPRoute, origin gatewayapi.Origin) {
	last := origin.PickerPool()
	if last == nil {
		return
	}
	for _, route := range routes {
		switch {
		case b.View.Behaviours.GatewayAPI.BackendPickers:
			b.setBackendPickers(route, origin.Pools)
		case in.GetFault() == nil && in.GetCorsPolicy() == nil: // istiod overwrites the picker with these filters
			b.setRoutePicker(route, last)
		}
	}
}

// setBackendPickers names each pool's picker wherever the route names the pool's cluster.
func (b *Builder) setBackendPickers(route *routev3.Route, pools []gatewayapi.Pool) {
	action := route.GetRoute()
	only := poolOfCluster(pools, action.GetCluster())
	if only != nil {
		b.setRoutePicker(route, only)
	}
	for _, weighted := range action.GetWeightedClusters().GetClusters() {
		config := inference.Disabled
		pool := poolOfCluster(pools, weighted.GetName())
		if pool != nil {
			config = inference.RouteOverride(pool, &b.View.Behaviours.GatewayAPI)
		}
		weighted.TypedPerFilterConfig = map[string]*anypb.Any{inference.FilterName: config}
	}
}

func (b *Builder) setRoutePicker(route *routev3.Route, pool *gatewayapi.Pool) {
	if route.TypedPerFilterConfig == nil {
		route.TypedPerFilterConfig = map[string]*anypb.Any{}
	}
	route.TypedPerFilterConfig[inference.FilterName] = inference.RouteOverride(pool, &b.View.Behaviours.GatewayAPI)
}

// poolOfCluster returns nil unless the cluster is that of a pool with a known picker.
func poolOfCluster(pools []gatewayapi.Pool, cluster string) *gatewayapi.Pool {
	host := envoy.ParseClusterName(cluster).Host
	i := slices.IndexFunc(pools, func(pool gatewayapi.Pool) bool { return pool.Host == host && pool.PickerHost != "" })
	if i < 0 {
		return nil
	}
	return &pools[i]
}
