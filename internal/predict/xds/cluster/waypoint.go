package cluster

import (
	"cmp"
	"slices"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/types/known/structpb"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// ForWaypointDestination names the cluster to which a waypoint sends a route's destination. port is the port of the
// request. Unlike a sidecar, a waypoint does not follow ExternalName Services (WP-12).
func ForWaypointDestination(s *scope.Scope, d *networking.Destination, port int) string {
	if d.GetHost() == "" {
		return envoy.UnknownService
	}
	svc := s.Service(d.GetHost())
	if d.GetPort() != nil {
		port = int(d.GetPort().GetNumber())
	} else if svc != nil && len(svc.Ports) == 1 {
		port = svc.Ports[0].Number
	}
	if svc != nil && !s.IsWaypointFor(svc.Host) {
		return envoy.OutboundCluster(port, d.GetSubset(), d.GetHost())
	}
	declared := tcpPort(svc, port)
	http := declared == nil || declared.Protocol.IsHTTP() || declared.Protocol.IsAuto()
	return envoy.WaypointCluster(port, http, d.GetSubset(), d.GetHost())
}

// waypointClusters returns the inbound-vip clusters of a service that is bound to the waypoint. EnvoyFilters do not
// patch them (WP-8; Istio pilot/pkg/networking/core/cluster_waypoint.go).
func (cb *clusterBuilder) waypointClusters(s *scope.Scope, svc *scope.Service) (out []*result.Resource) {
	if cb.proxy.IsAmbientGateway() {
		return cb.exposedClusters(svc)
	}
	rule, because := s.InboundDestinationRule(svc.Service), []result.ReasonID{svc.Because}
	if rule != nil {
		because = append(because, rule.Because)
	}
	subsets := append([]*networking.Subset{nil}, ruleSpec(rule).GetSubsets()...)
	for _, port := range svc.Ports {
		for _, subset := range subsets {
			policy := subsetPolicy(ruleSpec(rule).GetTrafficPolicy(), subset.GetTrafficPolicy(), port.Number)
			for _, name := range cb.waypointClusterNames(svc.Service, port, subset.GetName()) {
				c := cb.waypointBase(name, svc.Service, port)
				if c == nil {
					continue
				}
				if policy != nil {
					c.nameRule(rule, nil)
				}
				cb.applyWaypointPolicy(c, svc.Service, port, policy)
				message := c.finish()
				r, _ := cb.resource(message, svc.Host, rule)
				r.Because = slices.Clone(because)
				out = append(out, &r)
			}
		}
	}
	return uniqueNames(out)
}

func (cb *clusterBuilder) waypointClusterNames(svc *mesh.Service, port mesh.Port, subset string) (names []string) {
	if port.Protocol.IsAuto() || port.Protocol.IsTCP() {
		names = append(names, envoy.WaypointCluster(port.Number, false, subset, svc.Host))
	}
	if port.Protocol.IsAuto() || port.Protocol.IsHTTP() {
		names = append(names, envoy.WaypointCluster(port.Number, true, subset, svc.Host))
	}
	carriesHost := port.Protocol == mesh.HTTP || port.Protocol == mesh.TLS && cb.View.Flags.WildcardTLSServiceEntries
	if svc.Resolution != mesh.DynamicDNS || carriesHost {
		return names
	}
	for _, name := range names {
		cb.Rec.Excluded(name, result.Reason{Rule: "WP-8", Object: svc.Ref, Field: "spec.ports",
			Text: "by default, waypoints support DYNAMIC_DNS only on HTTP ports. TLS ports are also supported if istiod runs with " +
				"ENABLE_WILDCARD_HOST_SERVICE_ENTRIES_FOR_TLS"})
	}
	return nil
}

// waypointBase returns an inbound-vip cluster before any traffic policy, or nil if istiod cannot build it (PANIC-2).
func (cb *clusterBuilder) waypointBase(name string, svc *mesh.Service, port mesh.Port) (c *cluster) {
	var endpoints []*endpointv3.LocalityLbEndpoints
	if resolvesByDNS(svc) { // istiod ignores the subset's labels here
		endpoints = messages(cb.waypointEndpoints(name, svc, port, nil).inline())
	}
	if svc.Resolution == mesh.DynamicDNS && cb.View.Behaviours.HBONE.DynamicDNS {
		c = cb.dynamicForwardCluster(name, svc, port)
	} else if c = cb.base(name, cb.discoveryType(svc), endpoints, inbound, port, svc, nil, ""); c == nil {
		if !cb.View.Behaviours.HBONE.SkipsEmptyDNSClusters {
			cb.AddGap(result.Gap{Kind: result.Unmodelled, Object: svc.Ref, All: true, Text: svc.Host +
				" uses DNS resolution and has no endpoints, which makes istiod panic when the service's waypoint connects. " +
				"mesh-audit cannot predict the resulting configuration"})
		}
		return nil
	}
	if cb.racesFirstConnect(svc) {
		c.DnsLookupFamily = clusterv3.Cluster_ALL
	}
	c.istioMetadata()["services"] = structpb.NewListValue(&structpb.ListValue{Values: []*structpb.Value{serviceMetadata(svc)}})
	c.istioMetadata()["subset"] = structpb.NewStringValue(protocolAndSubset(name))
	return c
}

// protocolAndSubset returns the third field of an inbound-vip name, such as "http" or "tcp/v1".
func protocolAndSubset(name string) string { return strings.Split(name, "|")[2] }

// applyWaypointPolicy differs from applyPolicy: the mesh's default policy and Istio mutual TLS do not apply.
func (cb *clusterBuilder) applyWaypointPolicy(c *cluster, svc *mesh.Service, port mesh.Port, policy *networking.TrafficPolicy) {
	cb.applyPool(c, policy.GetConnectionPool(), policy.GetRetryBudget())
	if cb.upgradesHTTP2(port, policy.GetConnectionPool()) {
		c.useHTTP2()
	}
	cb.applyOutlier(c, nil, policy.GetOutlierDetection())
	cb.applyLoadBalancer(c, svc, policy.GetLoadBalancer(), port)
	if c.GetType() == clusterv3.Cluster_ORIGINAL_DST {
		c.LbPolicy = clusterv3.Cluster_CLUSTER_PROVIDED
	}
	c.setEDS()
	if mode := policy.GetTls().GetMode(); mode == networking.ClientTLSSettings_SIMPLE || mode == networking.ClientTLSSettings_MUTUAL {
		if context, ok := cb.customTLS(c, &policyOptions{}, policy.GetTls()); ok {
			c.TransportSocket = tlsSocket(context)
		}
	}
	applyProxyProtocol(c.Cluster, policy.GetProxyProtocol())
	cb.addBaggageFilter(c)
	if c.TransportSocket == nil {
		c.TransportSocket = rawBufferSocket("raw_buffer")
	} else {
		cb.disableBaggage(c)
	}
	passed := []*metadataSource{fromHost(originalDstMetadata)}
	if cb.View.Behaviours.HBONE.HostMetadata {
		passed = append(passed, fromHost("istio"))
	}
	c.TransportSocket = internalSocket("internal_upstream", c.TransportSocket, cb.withBaggageMetadata(passed...)...)
}

// waypointEndpoints is the endpoint source of an inbound-vip cluster (WP-10). istiod treats the protocol of a default
// cluster as a subset name, and decides on unready endpoints before it separates the protocol from a real subset.
func (cb *clusterBuilder) waypointEndpoints(name string, svc *mesh.Service, port mesh.Port, rule *networking.DestinationRule,
) *endpointSource {
	field := protocolAndSubset(name)
	e := cb.endpointSource(name, svc, port, cmp.Or(envoy.ParseClusterName(name).Subset, field), rule)
	e.inboundVIP, e.unhealthy = true, cb.endpointSource(name, svc, port, field, rule).unhealthy
	return e
}
