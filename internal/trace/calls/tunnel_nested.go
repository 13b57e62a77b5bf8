package calls

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
)

// Between networks, ambient mode nests two HBONE tunnels. The east-west gateway terminates the outer one, and passes the
// inner one to a pod or a waypoint (Istio pilot/pkg/networking/core/listener_waypoint.go).
const (
	doubleOriginateListener = "inner_connect_originate"
	forwardListener         = "forward_inner_connect"
	authorityState          = "io.istio.connect_authority"
	senderState             = "io.istio.source"
)

// gatewayEndpoint decodes the endpoint for another network's gateway. Its Address has the port of the Service.
func gatewayEndpoint(e *endpointv3.LbEndpoint, gateway netip.AddrPort) Endpoint {
	nested := e.GetMetadata().GetFilterMetadata()["istio"].GetFields()["double_hbone"].GetStructValue()
	authority := nested.GetFields()["hbone_target_address"].GetStringValue()
	port, _ := strconv.ParseUint(authority[strings.LastIndexByte(authority, ':')+1:], 10, 16)
	return Endpoint{Message: e, Address: netip.AddrPortFrom(gateway.Addr(), uint16(port)), Tunnel: gateway, Authority: authority}
}

// forwardedEndpoints returns the endpoints of an east-west gateway's cluster, with the target of the inner tunnel.
// ztunnel translates that target to the pod's port, whereas a waypoint needs the Service's port.
func (c *cluster) forwardedEndpoints(received *Call, _ string) []Endpoint {
	endpoints := slices.Clone(c.endpoints)
	for i := range endpoints {
		e := &endpoints[i]
		if !e.Forwarded || received.Tunnel == nil {
			continue
		}
		e.Authority = received.Tunnel.Authority
		if e.Address.Port() == HBONEPort {
			e.Address = received.Destination
		}
	}
	return endpoints
}

// OpenTunnel returns the tunnel to an endpoint for a client's identity, or nil if the endpoint has none.
func (e *Endpoint) OpenTunnel(identity string) *Tunnel {
	if !e.Tunnel.IsValid() {
		return nil
	}
	return &Tunnel{Address: e.Tunnel, Identity: identity, Authority: e.Authority, Outer: e.IsGateway()}
}

// IsGateway reports whether the endpoint is the ambient east-west gateway of another network.
func (e *Endpoint) IsGateway() bool { return e.Authority != "" && !e.Forwarded }

// filterState returns the state by which an internal listener selects a filter chain.
func (c *Call) filterState() map[string]string {
	if c.Tunnel == nil || c.Tunnel.Authority == "" {
		return c.State
	}
	return map[string]string{authorityState: c.Tunnel.Authority, senderState: c.Tunnel.Sender}
}
