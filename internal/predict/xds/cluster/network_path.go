package cluster

import (
	"net/netip"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// pathTo decides whether the proxy reaches an endpoint directly, through some gateways of its network, or not at all
// (EDS-9; Istio pilot/pkg/xds/endpoints/ep_filters.go).
func (e *endpointSource) pathTo(
	row *mesh.Endpoint, ep *endpointv3.LbEndpoint, gateways []networkGateway,
) (isDirect bool, through []networkGateway) {
	switch {
	case !e.View.Behaviours.GatewaysByProtocol:
		return e.pathByProxy(row, ep, gateways)
	case row.Network == "" || row.Network == e.proxy.Network:
		return true, nil
	case e.needsTunnel(row):
		if !e.nestsTunnels() || e.staysInNetwork() || refusesHBONE(e.proxy) {
			return false, nil
		}
		return false, e.reachable(forOneProtocol(forHBONE(gateways)))
	}
	gateways = forOneProtocol(forMutualTLS(gateways))
	if len(gateways) == 0 || !hasMTLS(ep) {
		return len(gateways) == 0, nil
	}
	return false, e.reachable(gateways)
}

// needsTunnel reports whether an endpoint in another network can be reached only with HBONE.
// istiod recognizes a tunnel by its metadata.
func (e *endpointSource) needsTunnel(row *mesh.Endpoint) bool {
	isWaypoint := e.proxy.Kind == mesh.WaypointProxy && !e.proxy.IsAmbientGateway()
	return isWaypoint || e.tunnels(row) && e.marksTunnels()
}

// pathByProxy is pathTo before Istio 1.32, in which a proxy uses the same protocol for all endpoints in other networks.
func (e *endpointSource) pathByProxy(
	row *mesh.Endpoint, ep *endpointv3.LbEndpoint, gateways []networkGateway,
) (isDirect bool, through []networkGateway) {
	switch {
	case e.nestsTunnels():
		gateways = forHBONE(gateways)
	case e.proxy.Kind == mesh.SidecarProxy && e.View.Behaviours.NetworkGatewayPorts:
		gateways = forMutualTLS(gateways)
	}
	isLocal := row.OnNetworkOf(e.proxy)
	isForced := e.View.Behaviours.NetworkGatewayReach && e.proxy.Network == "" && row.Network != ""
	switch {
	case e.View.SharesGlobalServices() && !isLocal && (len(gateways) == 0 || e.staysInNetwork()):
		return false, nil
	case len(gateways) == 0 || isLocal && !isForced:
		return true, nil
	case !hasMTLS(ep) && !e.nestsTunnels():
		return false, nil
	}
	return false, e.reachable(gateways)
}

func forHBONE(gateways []networkGateway) (out []networkGateway) {
	for _, gw := range gateways {
		if gw.hbonePort != 0 {
			gw.isNested = true
			out = append(out, gw)
		}
	}
	return out
}

func forMutualTLS(gateways []networkGateway) (out []networkGateway) {
	for _, gw := range gateways {
		if gw.port != 0 {
			out = append(out, gw)
		}
	}
	return out
}

// forOneProtocol clears each gateway's unused port in place, because istiod then merges and sorts the gateways without it.
func forOneProtocol(gateways []networkGateway) []networkGateway {
	for i := range gateways {
		if gateways[i].isNested {
			gateways[i].port = 0
		} else {
			gateways[i].hbonePort = 0
		}
	}
	return gateways
}

// reachable returns the gateways of the proxy's address families.
func (e *endpointSource) reachable(gateways []networkGateway) []networkGateway {
	if e.proxy.IPv4 == e.proxy.IPv6 || !e.View.Behaviours.NetworkGatewayReach {
		return gateways
	}
	var out []networkGateway
	for _, gw := range gateways {
		ip, err := netip.ParseAddr(gw.address)
		if err == nil && ip.Unmap().Is4() == e.proxy.IPv4 {
			out = append(out, gw)
		}
	}
	return out
}
