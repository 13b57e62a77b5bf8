package dataplane

import (
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/filter"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// In ambient mode, a connection to another network is an HBONE tunnel inside another. crossClusterHop carries the outer
// tunnel to the east-west gateway. The gateway's Envoy then passes the inner one to a pod or a waypoint.

const ambientAndSidecars = "traffic between ambient mode and sidecars in another cluster"

// entersAmbientGateway reports whether a flow is on its way to the ambient east-west gateway of another network.
func (f *Flow) entersAmbientGateway() bool { return f.Tunnel != nil && f.Tunnel.Outer }

// AtAmbientGateway reports whether a flow has arrived at such a gateway.
func (f *Flow) AtAmbientGateway() bool {
	return f.EastWest && f.Tunnel != nil && f.Tunnel.Authority != ""
}

// addHBONEGateway adds a gateway that Envoy proxies send nested tunnels to (AMC-8).
func (x *eastWestIndex) addHBONEGateway(n *Network, view *mesh.View, g *mesh.NetworkGateway) {
	address := view.GatewayIP(g.Address)
	if !view.SharesGlobalServices() || g.HBONEPort == 0 || !address.IsValid() {
		return
	}
	hbone := *g
	hbone.Port = g.HBONEPort
	x.byAddress[netip.AddrPortFrom(address, uint16(hbone.Port))] = &eastWestGateway{g.Network, n.gatewayService(&hbone), hbone.Port}
	x.managed[g.Network] = true
}

// addAmbientGateways adds the gateways that the ztunnels of a control plane know (AMC-4).
func (x *eastWestIndex) addAmbientGateways(n *Network, view *mesh.View) {
	if !view.SharesGlobalServices() {
		return
	}
	for i := range view.Ambient.Gateways {
		g := &view.Ambient.Gateways[i]
		address := view.GatewayAddress(g)
		service := n.In(g.Cluster).Service(g.Namespace, snapshot.DeployedName(g.Meta))
		if g.ClusterID == view.Cluster { // of the class istio-remote, which has only an address
			service = n.gatewayService(&mesh.NetworkGateway{Network: g.Network, Address: g.Address, Port: int(address.Port())})
		}
		if service != nil || x.byAddress[address] == nil {
			x.byAddress[address] = &eastWestGateway{g.Network, service, int(address.Port())}
		}
		x.managed[g.Network] = true
	}
}

// unmodeledCrossing returns what is unknown about the way to an ambient east-west gateway, which can be nil. It is usually empty.
func unmodeledCrossing(f *Flow, gateway *eastWestGateway) string {
	switch {
	case gateway == nil:
		return "the east-west gateway at " + f.Tunnel.Address.Addr().String() + " (not in the input)"
	case f.From.HasProxy() && !f.From.proxy.HasDoubleHBONE(): // it has the endpoint, but not the listener that the endpoint names
		return "traffic to another network from a gateway that istiod does not recognize as an ingress"
	}
	return ""
}

// restoreTunnel addresses the outer tunnel of a flow, if it has one, to the gateway pod that the load balancer selected.
func (f *Flow) restoreTunnel(sent *Flow) {
	if !sent.entersAmbientGateway() {
		return
	}
	f.Tunnel = &calls.Tunnel{Address: f.Destination, Identity: sent.Tunnel.Identity, Authority: sent.Tunnel.Authority}
	f.Destination = sent.Destination
	if sent.From.HasProxy() {
		f.Tunnel.Sender = filter.TunnelSource(sent.From.proxy)
	}
}

// tunnelSenders are the values of calls.Tunnel.Sender (AMC-13).
var tunnelSenders = []string{"", filter.WaypointSource, filter.IngressSource}

// inspectAmbientGateway adds the pods of a gateway, and what they do with the tunnel of any kind of sender.
func (n *Network) inspectAmbientGateway(f *Flow, fp *Fingerprint) {
	fp.addText("ambient east-west gateway", f.Tunnel.Authority)
	gateway := n.eastWest().byAddress[f.Tunnel.Address]
	if gateway == nil || gateway.service == nil {
		return
	}
	owner := n.In(gateway.service.Cluster)
	groups, failure := owner.backends(gateway.service, gateway.port)
	fp.addText(string(failure))
	for _, group := range groups {
		addValue(fp, group.share)
		for _, sender := range tunnelSenders {
			tunnel := &calls.Tunnel{Address: group.endpoint.Address, Authority: f.Tunnel.Authority, Sender: sender}
			hop, flow := owner.connectLocally(Flow{Call: calls.Call{Destination: f.Destination, Tunnel: tunnel}})
			hop.inspect(owner, flow, fp)
		}
	}
}

// checkCrossing ends a flow that has come from another cluster, if its client rejects the pod that it is at, or if the two
// use different data plane modes. Otherwise, it returns nil.
func (f *Flow) checkCrossing() []branch {
	switch {
	case f.mixesModes():
		return finishUnmodeled(ambientAndSidecars)
	case f.crossing != nil && !slices.Contains(f.AcceptedIdentities(), f.At.Identity()):
		return finish(Step{Crossing: f.crossing}, WrongRemoteIdentity)
	}
	return nil
}

// AcceptedIdentities returns the identities that the client's ztunnel accepts from the pod that a flow from another network is at.
func (f *Flow) AcceptedIdentities() []string {
	if f.EastWest {
		return []string{f.crossing.gatewayIdentity}
	}
	return f.crossing.Service.SubjectAltNames
}

// MixesModes reports whether a path ends at a connection between a sidecar and another cluster's ztunnel or waypoint.
func (p *Path) MixesModes() bool {
	f := p.Last().Flow
	return f.At != nil && f.mixesModes()
}

// mixesModes reports whether a connection between clusters has a sidecar at one end, and ztunnel or a waypoint at the other.
func (f *Flow) mixesModes() bool {
	if f.From == nil || !f.From.view.SharesGlobalServices() || f.From.Cluster == f.At.Cluster && !f.From.IsAmbientGateway() {
		return false
	}
	isAmbient := func(p *Pod) bool { return p.Ambient || p.IsWaypoint() }
	hasSidecar := func(p *Pod) bool { return p.HasProxy() && !p.relays() }
	return isAmbient(f.From) && hasSidecar(f.At) || hasSidecar(f.From) && isAmbient(f.At)
}

// untunneledHop is an endpoint of an ambient east-west gateway that does not accept HBONE. It receives the client's TLS
// handshake on its application's port.
type untunneledHop struct{}

func (untunneledHop) forward(_ *Network, f *Flow) []branch {
	if f.At == nil || f.At.Pod.Proxy != nil || f.At.mayBeInjected {
		return finishUnmodeled(ambientAndSidecars)
	}
	return finish(Step{}, RemotePodOutsideMesh)
}

// inspect has nothing to add: envoyHop inspects the endpoint, and Container hashes whether its pod has a sidecar.
func (untunneledHop) inspect(*Network, *Flow, *Fingerprint) {}

func finishUnmodeled(subject string) []branch {
	return []branch{{share: 1, step: &Step{Outcome: notModeled(subject)}}}
}

// leavesSubset reports whether a path ends at a pod outside the subset that one of its steps routed to.
// An ambient east-west gateway balances over all pods of a Service.
func (p *Path) leavesSubset(step int, routed Backend) bool {
	server := p.Last().Flow.At
	passesGateway := slices.ContainsFunc(p.Steps[step+1:], func(s *Step) bool { return s.Flow.AtAmbientGateway() })
	if !passesGateway || server == nil || server.relays() {
		return false
	}
	router := p.Steps[step].Flow.At
	for _, rule := range router.view.DestinationRules {
		if !hostname.Within(routed.Host, router.view.ResolveHost(rule.Spec.GetHost(), rule.Namespace)) {
			continue
		}
		for _, subset := range rule.Spec.GetSubsets() {
			if subset.GetName() == routed.Subset && server.Proxy().Labels.Include(subset.GetLabels()) {
				return false
			}
		}
	}
	return true
}
