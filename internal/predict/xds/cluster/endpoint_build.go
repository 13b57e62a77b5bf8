package cluster

import (
	"math"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// onlyMTLS keeps the endpoints that take Istio mTLS: an SNI-DNAT cluster
// passes TLS through (EDS-10). Groups stay, even empty.
func onlyMTLS(groups []localityGroup) []localityGroup {
	out := make([]localityGroup, 0, len(groups))
	for _, g := range groups {
		kept := localityGroup{LocalityLbEndpoints: &endpointv3.LocalityLbEndpoints{Locality: g.Locality, Priority: g.Priority}}
		for i, ep := range g.LbEndpoints {
			if hasMTLS(ep) {
				kept.add(g.rows[i], ep)
			}
		}
		kept.setWeight()
		out = append(out, kept)
	}
	return out
}

func (g *localityGroup) add(row *mesh.Endpoint, ep *endpointv3.LbEndpoint) {
	g.rows = append(g.rows, row)
	g.LbEndpoints = append(g.LbEndpoints, ep)
}

// gateways are the network gateways that the cluster's endpoints may go through.
func (e *endpointSource) gateways() gatewaySet { return e.gatewaysOf(e.service) }

func (b *Builder) gatewaysOf(svc *mesh.Service) gatewaySet {
	if resolvesByDNS(svc) {
		return b.networkGateways().unresolved
	}
	return b.networkGateways().resolved
}

// throughGateways puts the gateways of other networks in the place of their
// endpoints (EDS-9; Istio pilot/pkg/xds/endpoints/ep_filters.go).
func (e *endpointSource) throughGateways(groups []localityGroup) []localityGroup {
	all := e.gateways()
	if !all.enabled() && !e.nestsTunnels() {
		return groups
	}
	out := make([]localityGroup, 0, len(groups))
	for _, g := range groups {
		kept := localityGroup{LocalityLbEndpoints: &endpointv3.LocalityLbEndpoints{Locality: g.Locality, Priority: g.Priority}}
		remote := map[networkGateway]uint32{}
		for i, ep := range g.LbEndpoints {
			row := g.rows[i]
			weight := scaled(ep.GetLoadBalancingWeight().GetValue(), all.scale)
			ep.LoadBalancingWeight = wrapperspb.UInt32(weight)
			isDirect, gateways := e.pathTo(row, ep, all.into(row.Network, row.Cluster))
			if isDirect && row.Address != "" && row.Port != 0 {
				kept.add(row, ep)
			}
			for _, gw := range gateways {
				remote[gw] += weight / uint32(len(gateways))
			}
		}
		e.addGateways(&kept, remote)
		kept.setWeight()
		out = append(out, kept)
	}
	return out
}

func (e *endpointSource) addGateways(to *localityGroup, weights map[networkGateway]uint32) {
	var gateways []networkGateway
	for gw := range weights {
		gateways = append(gateways, gw)
	}
	slices.SortFunc(gateways, compareGateways)
	for _, gw := range gateways {
		meta := &corev3.Metadata{FilterMetadata: map[string]*structpb.Struct{
			"envoy.transport_socket_match": {Fields: map[string]*structpb.Value{"tlsMode": structpb.NewStringValue("istio")}},
		}}
		if e.View.Flags.TelemetryLabel && e.View.Flags.EndpointTelemetryLabel {
			meta.FilterMetadata["istio"] = workloadMetadata(";;;;" + gw.cluster)
		}
		row := &mesh.Endpoint{Backend: &mesh.Backend{Network: gw.network, Cluster: gw.cluster, Labels: mesh.LabelsOf(map[string]string{
			networkLabel: gw.network, "topology.istio.io/cluster": gw.cluster,
		})}}
		ep := &endpointv3.LbEndpoint{
			HostIdentifier:      &endpointv3.LbEndpoint_Endpoint{Endpoint: &endpointv3.Endpoint{Address: socketAddress(gw.address, int(gw.port))}},
			LoadBalancingWeight: wrapperspb.UInt32(max(weights[gw], 1)),
			Metadata:            meta,
		}
		if gw.isNested {
			e.throughNestedTunnel(ep, gw)
		}
		to.add(row, ep)
	}
}

func scaled(weight, factor uint32) uint32 {
	if weight == 0 {
		return factor
	}
	return uint32(min(uint64(weight)*uint64(factor), math.MaxUint32))
}

// DependsOnCluster reports whether a service's endpoints differ between proxies that differ only in their Kubernetes cluster.
func (b *Builder) DependsOnCluster(svc *mesh.Service) bool {
	return svc.NodeLocal || b.clusterLocal(svc) || b.View.HasOnlyLocalEndpoints(svc)
}

// placeFor is what of the proxy's place matters to the endpoints of a service
// under a rule, whatever the port and subset.
func (cb *clusterBuilder) placeFor(svc *mesh.Service, rule *networking.DestinationRule) proxyPlace {
	p := cb.proxy
	var at proxyPlace
	if cb.gatewaysOf(svc).enabled() || cb.nestsTunnels() {
		at.network, at.v4, at.v6, at.kind = p.Network, p.IPv4, p.IPv6, p.Kind
	}
	if cb.nestsTunnels() {
		at.ingress = p.IsIngress()
		at.eastWest = p.IsAmbientGateway()
	}
	at.view = strings.Join(p.Metadata.NetworkView, ",")
	at.noTunnel = refusesHBONE(p)
	if p.Kind == mesh.WaypointProxy {
		at.kind = p.Kind
	}
	if svc.NodeLocal {
		at.node = p.Node
	}
	if cb.DependsOnCluster(svc) {
		at.cluster = p.Cluster
	}
	for _, s := range cb.localitySettings(svc, rule) {
		at.locality = p.Locality
		for _, name := range s.priorityLabels() {
			at.labels += name + ":" + p.Labels.Get(name) + " "
		}
	}
	return at
}

// localitySettings are the settings of a service's clusters that look at the
// proxy, over all policies of the rule.
func (cb *clusterBuilder) localitySettings(svc *mesh.Service, rule *networking.DestinationRule) []localitySetting {
	outlier := cb.meshPolicy().GetOutlierDetection() != nil && resolvesByDNS(svc)
	lbs := []*networking.LoadBalancerSettings{nil} // nil stands for all policies without a load balancer
	add := func(lb *networking.LoadBalancerSettings, detection *networking.OutlierDetection) {
		if lb != nil {
			lbs = append(lbs, lb)
		}
		outlier = outlier || detection != nil
	}
	addPolicy := func(p *networking.TrafficPolicy) {
		add(p.GetLoadBalancer(), p.GetOutlierDetection())
		for _, s := range p.GetPortLevelSettings() {
			add(s.GetLoadBalancer(), s.GetOutlierDetection())
		}
	}
	addPolicy(rule.GetTrafficPolicy())
	for _, s := range rule.GetSubsets() {
		addPolicy(s.GetTrafficPolicy())
	}
	var out []localitySetting
	for _, lb := range lbs {
		if s := cb.localitySetting(lb, svc); s.dependsOnProxy(outlier) {
			out = append(out, s)
		}
	}
	return out
}
