package dataplane

import (
	"net/netip"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// tunnelEnd returns the hop that terminates a flow's HBONE tunnel. Capture annotations do not apply to port 15008.
func tunnelEnd(f *Flow) Hop {
	toWaypoint := f.Destination.Addr() != f.Tunnel.Address.Addr()
	switch {
	case f.At.HasProxy():
		return Envoy
	case f.At == nil && !toWaypoint: // a virtual machine
		return Container
	case f.At.InMesh() && !toWaypoint:
		return ZtunnelInbound
	}
	return unmodeledTunnelHop{}
}

// unmodeledTunnelHop is an HBONE server whose configuration is not predicted, such as another vendor's waypoint.
type unmodeledTunnelHop struct{}

func (unmodeledTunnelHop) forward(_ *Network, f *Flow) []branch {
	return []branch{{share: 1, step: &Step{Outcome: notModeled("the proxy of " + describePeer(f.At, "an external waypoint"))}}}
}

// inspect adds the original destination, to which such a proxy forwards by default.
func (unmodeledTunnelHop) inspect(_ *Network, f *Flow, fp *Fingerprint) {
	fp.addText(string(NotModeled))
	fp.postpone(relay{address: f.Destination})
}

// tunnelTo returns a tunnel from an unspecified client, or nil if the address is not valid.
func tunnelTo(tunnel calls.Tunnel) *calls.Tunnel {
	if !tunnel.Address.IsValid() {
		return nil
	}
	return new(tunnel)
}

// tunnelOf returns the tunnel to an endpoint from an unspecified client. It is zero if the endpoint has none.
func tunnelOf(e *calls.Endpoint) calls.Tunnel {
	return calls.Tunnel{Address: e.Tunnel, Authority: e.Authority, Outer: e.IsGateway()}
}

// inspectEndpoint is like inspectAddress, but follows the endpoint's tunnel.
func (n *Network) inspectEndpoint(address netip.AddrPort, tunnel calls.Tunnel, fp *Fingerprint) {
	if !tunnel.Address.IsValid() {
		n.inspectAddress(address, fp)
		return
	}
	inspectOnce(n.fingerprints.tunnels, relay{address: address, tunnel: tunnel}, fp, func(fp *Fingerprint) {
		addValue(fp, [2]uint16{address.Port(), tunnel.Address.Port()})
		hop, flow := n.connect(Flow{Call: calls.Call{Destination: address, Tunnel: tunnelTo(tunnel)}})
		hop.inspect(n, flow, fp)
	})
}

// BlockedConnection returns the NetworkPolicies that deny a connection between two workloads, or nil.
func (n *Network) BlockedConnection(from, to *Pod, port int) *Block {
	if d := n.evaluateConnection(from, to, port); d.Verdict == netpol.Denied {
		return &Block{d, BlockedByNetworkPolicy, describePeer(from, ""), describePeer(to, ""), port}
	}
	return nil
}

// AllowsConnection reports whether NetworkPolicies are known to allow a connection between two workloads.
func (n *Network) AllowsConnection(from, to *Pod, port int) bool {
	return n.evaluateConnection(from, to, port).Verdict == netpol.Allowed
}

func (n *Network) evaluateConnection(from, to *Pod, port int) netpol.Decision {
	source := sourcePeer(&Flow{Request: &Request{}, From: from, At: to})
	return n.In(to.Cluster).policies().Evaluate(netpol.Connection{From: source, To: to.peer(), Port: port})
}

// preferHBONE replaces the TLS layer from withAutoMTLS, because a sidecar reaches an ambient pod through a tunnel.
func (f *Flow) preferHBONE() {
	if f.assumesAutoMTLS && f.At != nil && f.At.Ambient && f.Origin == nil {
		f.Tunnel = &calls.Tunnel{Address: netip.AddrPortFrom(f.Destination.Addr(), mesh.HBONEPort), Identity: f.TLS[0].Identity}
		f.TLS, f.assumesAutoMTLS = f.TLS[1:], false
	}
}
