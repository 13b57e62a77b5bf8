package dataplane

import (
	"net/netip"
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// This file has what the client's ztunnel does with a global Service (ztunnel src/proxy/outbound.rs and src/state.rs).

// Crossing is a ztunnel's way into another network.
type Crossing struct {
	Gateway *mesh.AmbientGateway
	// Service lists the identities that ztunnel accepts behind the gateway. It is the requested service, or its waypoint's.
	Service *wds.Service

	gatewayIdentity string
}

// withOtherNetworks adds the gateways behind which a service has workloads to a route. The service is the route's own,
// or its waypoint's. It returns the local endpoints and those gateways.
func (z *ztunnelState) withOtherNetworks(
	route *ZtunnelRoute, svc *wds.Service, to netip.AddrPort, local []calls.Endpoint,
) []calls.Endpoint {
	if !svc.Global || route.Service == nil || !svc.LoadBalancing.UsesOtherNetworks(len(local) > 0) {
		return local
	}
	if _, defined := ztunnelTargetPort(svc.Ports, to.Port()); !defined && svc == route.Service {
		return local
	}
	endpoints := slices.Clip(local)
	for _, w := range svc.Endpoints {
		g := w.NetworkGateway
		if g == nil {
			continue
		}
		address := z.view.GatewayAddress(g)
		if route.crossings == nil {
			route.crossings = map[netip.AddrPort]*Crossing{}
		}
		route.crossings[address] = &Crossing{Gateway: g, Service: svc, gatewayIdentity: z.view.Identity(g.Namespace, g.ServiceAccount)}
		endpoints = append(endpoints, calls.Endpoint{
			Address: netip.AddrPortFrom(address.Addr(), to.Port()), Tunnel: address, Message: endpointMessage(w),
			Authority: envoy.HostPort(route.Service.Hostname, int(to.Port())),
		})
	}
	return endpoints
}

// endpointMessage describes the capacity and the cluster of a workload as istiod does for Envoy; see weightOf and podFor.
func endpointMessage(w *wds.Workload) *endpointv3.LbEndpoint {
	fields := map[string]*structpb.Value{"workload": structpb.NewStringValue(";;;;" + w.ClusterID)}
	return &endpointv3.LbEndpoint{
		LoadBalancingWeight: wrapperspb.UInt32(max(w.Capacity, 1)),
		Metadata:            &corev3.Metadata{FilterMetadata: map[string]*structpb.Struct{"istio": {Fields: fields}}},
	}
}

// inspectCrossing adds the identities that ztunnel expects behind an endpoint.
func (r *ZtunnelRoute) inspectCrossing(e *calls.Endpoint, fp *Fingerprint) {
	if c := r.crossings[e.Tunnel]; c != nil {
		addValue(fp, r.lacksServiceName)
		fp.addText(c.gatewayIdentity)
		fp.addText(c.Service.SubjectAltNames...)
	}
}

// classifyMissingEndpoints corrects the outcome of a route without endpoints, if other clusters have them or might.
func (n *Network) classifyMissingEndpoints(z *ztunnelState, route *ZtunnelRoute) {
	svc := route.Service
	switch {
	case route.outcome.Reason != NoEndpoints:
	case z.view.MayRunElsewhere(svc.Model) && z.view.IsGlobal(svc.Model):
		route.outcome = outcomeFor(EndpointsNotInInput)
	case n.mayLackGateway(z.view, svc.Hostname):
		route.outcome = outcomeFor(NetworkGatewayUnknown)
	case len(svc.UnreachableNetworks) > 0:
		route.outcome = outcomeFor(NoNetworkGateway)
	}
}

// mayLackGateway reports whether a global Service has pods in a network whose east-west gateway might only be missing from the input.
func (n *Network) mayLackGateway(view *mesh.View, host string) bool {
	for _, svc := range wds.Of(view).ServicesByHost(host) {
		for _, remote := range view.Ambient.Remotes {
			network := remote.Ambient.Network
			hasNone := !n.eastWest().managed[network] && len(remote.EastWestGateways()) == 0
			if hasNone && slices.Contains(svc.UnreachableNetworks, network) && !n.In(remote.Home.RemoteName()).Inventory().Complete() {
				return true
			}
		}
	}
	return false
}

// lookupRemoteService resolves a Service that only other clusters have. ztunnel's DNS proxy returns the addresses of a global
// Service in the client's network, and leaves other names to the cluster's DNS (ztunnel src/dns/server.rs).
func (n *Network) lookupRemoteService(client *Pod, registered *mesh.Service) Answer {
	answer := Answer{Object: registered.Ref, Registered: registered, Failure: ServiceInOtherCluster}
	if svc := n.ztunnelState(client.view).Service(registered.Namespace, registered.Host); svc != nil {
		for _, prefix := range svc.AddressesIn(client.view.Ambient.Network) {
			if answer.Records == nil && prefix.Addr().Is4() == client.Address.Is4() {
				answer.Records = recordFor(prefix.Addr())
			}
		}
		if registered.Headless() {
			answer.Records = headlessRecords(client, svc)
		}
	}
	switch {
	case answer.Records != nil:
		answer.Failure = ""
	case n.missingService(objectName{registered.Namespace, registered.ObjectName}) != NoSuchHost:
		answer.Failure = ServiceNotInInput
	}
	return answer
}

// ztunnelView returns the control plane that configures the ztunnels of the Network's cluster.
func (n *Network) ztunnelView() *mesh.View {
	if own := n.pods().anonymous.view; own.SharesGlobalServices() {
		return ambientView(append(n.Mesh.ViewsOf(own.Home), own))
	}
	return ambientView(n.Mesh.Views)
}
