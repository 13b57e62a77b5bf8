package filter

import (
	"slices"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tcpproxyv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
	tagsv3 "github.com/envoyproxy/go-control-plane/envoy/type/tracing/v3"
	networking "istio.io/api/networking/v1alpha3"
	telemetry "istio.io/api/telemetry/v1alpha1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/cluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// WaypointLookups returns the policies and telemetry of a waypoint's filter chains for a service, or for pod addresses
// if svc is nil (WP-13). Call it in the order of the waypoint's services: see cachedLogTelemetries.
func (b *Builder) WaypointLookups(p *mesh.Proxy, svc *mesh.Service) *Lookups {
	if own := b.Lookups(p, Inbound); svc == nil {
		return own
	}
	return b.lookUp(p, Inbound, svc)
}

// logCacheKey is the last namespace-wide and the last targeted Telemetry of a filter chain.
type logCacheKey struct{ namespace, workload *telemetry.Telemetry }

// cachedLogTelemetries returns the Telemetry resources that decide the access logs of a waypoint's filter chain. istiod
// caches logs under a key that omits some of them, so a chain can get the logs of an earlier one
// (Istio pilot/pkg/model/telemetry.go AccessLogging).
func (b *Builder) cachedLogTelemetries(applied []*telemetry.Telemetry) []*telemetry.Telemetry {
	var key logCacheKey
	configured := len(b.View.Config.GetDefaultProviders().GetAccessLogging()) > 0
	for _, t := range applied {
		configured = configured || len(t.GetAccessLogging()) > 0
		if scope.IsNamespaceWide(t) {
			key.namespace = t
		} else {
			key.workload = t
		}
	}
	if !configured {
		return applied
	}
	if b.looked.logs == nil {
		b.looked.logs = map[logCacheKey][]*telemetry.Telemetry{}
	}
	if b.looked.logs[key] == nil {
		b.looked.logs[key] = applied
	}
	return b.looked.logs[key]
}

// waypointHTTPFilters returns the filters of a waypoint's connection manager. WasmPlugins that match ports never apply.
func (b *Builder) waypointHTTPFilters(p *mesh.Proxy, look *Lookups, o ManagerOptions) (out []*hcmv3.HttpFilter) {
	if p.ForwardsClientIdentity() {
		out = append(out, clientIdentityFilter(p.Kind, true))
	}
	wasm := b.extensionsFor(p, Inbound, 0, false, look.service)
	out = slices.Concat(out, look.customHTTP, wasm.http(phaseAuthn), look.jwt, wasm.http(phaseAuthz), look.rbacHTTP)
	if o.Protocol == mesh.GRPCWeb {
		out = append(out, envoy.GRPCWebFilter)
	}
	out = append(out, envoy.GRPCStatsFilter, envoy.FaultFilter, envoy.CORSFilter)
	if svc := look.service; svc != nil && hostname.IsWildcard(svc.Host) && b.View.Behaviours.HBONE.DynamicDNS {
		out = append(out, envoy.ForwardProxyFilter(envoy.DNSCache(svc.Host, cluster.ForwardProxyFamily(b.View, p))))
	}
	out = slices.Concat(out, wasm.http(phaseStats), wasm.http(phaseUnspecified), []*hcmv3.HttpFilter{b.upstreamPeerFilter()}, look.httpStats)
	return append(out, envoy.RouterFilters[o.SuppressDebugHeaders])
}

func (b *Builder) upstreamPeerFilter() *hcmv3.HttpFilter {
	if b.looked.upstreamPeer == nil {
		methods := peerMethods("workload_discovery")
		if b.View.Flags.AmbientBaggage {
			methods = append(methods, map[string]any{"upstream_filter_state": map[string]any{"peer_metadata_key": "upstream_peer"}})
		}
		config := envoy.TypedStruct(peerMetadataType, map[string]any{"upstream_discovery": methods})
		b.looked.upstreamPeer = envoy.HTTPFilter("waypoint_upstream_peer_metadata", config)
	}
	return b.looked.upstreamPeer
}

// ForwardDestination returns the filter with which a waypoint passes a pod address from one tunnel to the next.
func ForwardDestination() *listenerv3.Filter {
	return stateFilter("connect_authority", stateValue(localAddressState, "", readState(localAddressState)))
}

// WaypointTCP returns the filters of a waypoint's TCP chain. Without routes, the chain sends to t.Cluster. With routes,
// the DestinationRule of the first destination applies (WP-12).
func (b *Builder) WaypointTCP(s *scope.Scope, p *mesh.Proxy, look *Lookups, t TCPTarget, routes []*networking.RouteDestination,
) []*listenerv3.Filter {
	host, svc := "", look.service
	if len(routes) > 0 {
		host = routes[0].GetDestination().GetHost()
	} else if svc != nil {
		host = svc.Host
	} else if p.IsAmbientGateway() { // it has no lookups for a service
		host = envoy.ParseClusterName(t.Cluster).Host
	}
	if visible := s.Service(host); visible != nil && b.View.Behaviours.HBONE.TCPRoutes {
		t.Rule = OutboundRule(s, visible.Service, p)
	}
	clusterOf := func(d *networking.Destination) string { return cluster.ForWaypointDestination(s, d, t.Port.Number) }
	m := b.tcpProxy(p, t.StatPrefix, t.Rule)
	switch len(routes) {
	case 0:
		m.ClusterSpecifier = &tcpproxyv3.TcpProxy_Cluster{Cluster: t.Cluster}
	case 1:
		t.Subset = routes[0].GetDestination().GetSubset()
		m.ClusterSpecifier = &tcpproxyv3.TcpProxy_Cluster{Cluster: clusterOf(routes[0].GetDestination())}
	default:
		m.ClusterSpecifier = &tcpproxyv3.TcpProxy_WeightedClusters{WeightedClusters: weightedClusters(routes, clusterOf)}
	}
	hashBySource(m, t.Rule, t.Subset)
	tunnel(m, t.Rule, t.Subset)
	out := b.leadingFilters(p, look, Inbound, t.Port.Number, true, true)
	if hostname.IsWildcard(host) && svc != nil && svc.Resolution == mesh.DynamicDNS && b.View.Behaviours.HBONE.DynamicDNSForTLS {
		out = append(out, envoy.SNIForwardProxy(envoy.DNSCache(svc.Host, cluster.ForwardProxyFamily(b.View, p)), t.Port.Number))
	}
	return append(out, b.protocolFilters(look, t.Port.Protocol, m, t.Cluster)...)
}

// peerTraceTags describe both workloads in a waypoint's spans, which replace the spans of two sidecars.
var peerTraceTags = func() (tags []*tagsv3.CustomTag) {
	for side, state := range map[string]string{"source": "downstream_peer_obj", "destination": "upstream_peer_obj"} {
		for tag, field := range map[string]string{
			"app": "app", "app_version": "version", "canonical_revision": "revision", "canonical_service": "service", "cluster_id": "cluster",
			"instance_name": "name", "namespace": "namespace", "workload": "workload", "workload_type": "type",
		} {
			value := &tagsv3.CustomTag_Value{Value: "%FILTER_STATE(" + state + ":FIELD:" + field + ")%"}
			tags = append(tags, &tagsv3.CustomTag{Tag: "istio." + side + "_" + tag, Type: value})
		}
	}
	return tags // setTags sorts them
}()
