package cluster

import (
	"maps"
	"net/netip"
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
)

func refusesHBONE(p *mesh.Proxy) bool { return p.Metadata.IsTrue("DISABLE_HBONE_SEND") }

// tunnels reports whether the proxy reaches an endpoint over HBONE. Sidecars and gateways prefer Istio mutual TLS
// (AMB-12, WP-10; Istio pilot/pkg/xds/endpoints/endpoint_builder.go).
func (e *endpointSource) tunnels(row *mesh.Endpoint) bool {
	if e.toWaypoint {
		return true
	}
	if row.TLSMode == "istio" && !e.View.Flags.PreferHBONE && !e.inboundVIP {
		return false
	}
	captured := row.Ambient
	if !e.View.Behaviours.ZtunnelEndpoints {
		captured = e.hasHBONEWorkload(row)
	}
	return (captured || row.IsWaypoint() || row.HasTunnelLabel()) && !refusesHBONE(e.proxy)
}

// hasHBONEWorkload reports whether istiod's ambient index has an HBONE workload with an endpoint's network and address.
// The lookup fails if meshNetworks or a pod label puts the endpoint on a network other than that of istiod's namespace.
func (b *Builder) hasHBONEWorkload(row *mesh.Endpoint) bool {
	if b.View.Ambient == nil {
		return false
	}
	if b.memo.hbone == nil {
		b.memo.hbone = hboneAddresses(b.View)
	}
	ip, err := netip.ParseAddr(row.Address)
	return err == nil && b.memo.hbone[row.Network][ip]
}

// addressesByNetwork is a set of addresses for each network.
type addressesByNetwork map[string]map[netip.Addr]bool

func hboneAddresses(view *mesh.View) addressesByNetwork {
	type key struct{}
	return view.Ambient.Derived(key{}, func() any {
		out := addressesByNetwork{}
		for _, w := range wds.Of(view).Workloads {
			if !w.HBONE || w.HostNetwork {
				continue
			}
			if out[w.Network] == nil {
				out[w.Network] = map[netip.Addr]bool{}
			}
			for _, ip := range w.Addresses {
				out[w.Network][ip] = true
			}
		}
		return out
	}).(addressesByNetwork)
}

// allAcceptHBONE reports whether a service port has endpoints, and all of them accept HBONE (AMB-11).
func (b *Builder) allAcceptHBONE(svc *mesh.Service, port mesh.Port) bool {
	rows := b.View.EndpointsByPort(svc, port.Number)
	return len(rows) > 0 && !slices.ContainsFunc(rows, func(row *mesh.Endpoint) bool {
		return !row.HasTunnelLabel() && !b.hasHBONEWorkload(row)
	})
}

// marksTunnels reports whether the cluster's HBONE endpoints have the metadata tunnel: http.
func (e *endpointSource) marksTunnels() bool {
	return !e.inboundVIP || e.View.Behaviours.HBONE.MarksAllTunnels
}

// throughTunnel addresses an endpoint through the internal listener connect_originate.
func (e *endpointSource) throughTunnel(ep *endpointv3.LbEndpoint, row *mesh.Endpoint) {
	peer := envoy.HostPort(row.Address, row.Port)
	listener := envoy.ConnectOriginate
	if e.proxy.IsAmbientGateway() {
		listener = envoy.ForwardInnerConnect
	}
	ep.HostIdentifier = &endpointv3.LbEndpoint_Endpoint{Endpoint: &endpointv3.Endpoint{Address: internalAddress(listener, peer)}}
	destination := textFields("local", peer)
	if e.toWaypoint {
		address := e.service.Address
		if own := e.service.In(row.Cluster); own != nil && e.View.SharesGlobalServices() { // the waypoint's cluster has its own address
			address = own.Address
		}
		destination = textFields("local", envoy.HostPort(address, e.port.Number))
		destination.Fields["waypoint"] = structpb.NewStringValue(peer)
	}
	own := maps.Clone(ep.Metadata.FilterMetadata) // the original is shared
	own[originalDstMetadata] = destination
	if e.marksTunnels() {
		own["envoy.transport_socket_match"] = textFields("tunnel", "http")
	}
	ep.Metadata = &corev3.Metadata{FilterMetadata: own}
}

// ingressWaypoints are the waypoints that a gateway uses in place of a service's endpoints (AMB-15).
type ingressWaypoints struct {
	used, weighted  bool
	primary, canary *mesh.Service // nil if exportTo hides the waypoint's Service from the gateway
	canaryPercent   uint32
}

func (cb *clusterBuilder) ingressWaypointsOf(s *scope.Scope, svc *mesh.Service) (out ingressWaypoints) {
	if !cb.View.Flags.IngressWaypointRouting || cb.proxy.Kind != mesh.RouterProxy {
		return out
	}
	binding := cb.View.ServiceWaypoint(svc)
	hasClusterVIP := svc.Kubernetes && (!cb.View.SharesGlobalServices() || svc.In(cb.proxy.Cluster) != nil) // even if it is headless
	hasAddress := hasClusterVIP || svc.Address != mesh.UnspecifiedIPv4 || svc.AutoV4 != "" || svc.AutoV6 != ""
	if binding.Waypoint == nil || !binding.Ingress || !hasAddress {
		return out
	}
	out.primary, out.used = cb.visibleWaypoint(s, binding.Waypoint)
	if binding.Canary != nil {
		out.canary, _ = cb.visibleWaypoint(s, binding.Canary)
		out.weighted, out.canaryPercent = true, binding.CanaryWeight
	}
	return out
}

// visibleWaypoint finds a waypoint's Service in a scope. resolved is false for an IP address that no Service has.
func (cb *clusterBuilder) visibleWaypoint(s *scope.Scope, w *mesh.Waypoint) (_ *mesh.Service, resolved bool) {
	host := w.Host
	if svc := cb.View.WaypointService(w); svc != nil {
		host = svc.Host
	}
	if visible := s.Service(host); visible != nil {
		return visible.Service, true
	}
	return nil, host != ""
}

// ingressReason names the label that sends a gateway's traffic for a service to its waypoint.
func (cb *clusterBuilder) ingressReason(svc *mesh.Service) result.ReasonID {
	const label = "istio.io/ingress-use-waypoint"
	object, waypoint := svc.Ref, cb.View.ServiceWaypoint(svc).Waypoint
	if namespace := cb.View.Namespaces[svc.Namespace]; svc.Object().Labels[label] == "" && namespace != nil {
		object = namespace.Ref()
	}
	return cb.Rec.Included(result.Reason{Rule: "AMB-15", Object: object, Field: "metadata.labels[" + label + "]",
		Text: "the gateway sends the service's traffic to waypoint " + waypoint.Namespace + "/" + waypoint.Name})
}

// waypointAssignment lists the waypoints' endpoints. Subsets and locality settings do not apply to them.
func (e *endpointSource) waypointAssignment(via ingressWaypoints) *endpointv3.ClusterLoadAssignment {
	e.toWaypoint = true
	rows := e.tunnelPortEndpoints(via.primary)
	if via.weighted {
		rows = append(sharing(rows, 100-via.canaryPercent), sharing(e.tunnelPortEndpoints(via.canary), via.canaryPercent)...)
	}
	return &endpointv3.ClusterLoadAssignment{ClusterName: e.name, Endpoints: messages(e.generate(rows))}
}

func (b *Builder) tunnelPortEndpoints(svc *mesh.Service) (out []*mesh.Endpoint) {
	if svc == nil || svc.Port(mesh.HBONEPort) == nil || resolvesByDNS(svc) {
		return nil
	}
	rows := b.View.Endpoints.Of(svc.Host, svc.Namespace)
	for i := range rows {
		if rows[i].PortName == svc.Port(mesh.HBONEPort).Name {
			out = append(out, &rows[i])
		}
	}
	return out
}

// sharing returns copies of the endpoints that divide a percentage of the traffic among them.
func sharing(rows []*mesh.Endpoint, percent uint32) (out []*mesh.Endpoint) {
	const weightPerPercent = 10000
	if percent == 0 {
		return nil
	}
	for _, row := range rows {
		endpoint, backend := *row, *row.Backend
		endpoint.Backend, backend.Weight = &backend, percent*weightPerPercent/uint32(len(rows))
		out = append(out, &endpoint)
	}
	return out
}
