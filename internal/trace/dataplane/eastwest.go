package dataplane

import (
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// crossClusterHop carries a connection to another cluster: directly to a pod, or to an east-west gateway.
type crossClusterHop struct{}

// eastWestGateway is an entry into a network.
type eastWestGateway struct {
	network string
	service *Service // nil if the input does not have it
	port    int      // of the Service
}

type eastWestIndex struct {
	byAddress map[netip.AddrPort]*eastWestGateway
	// unresolved has the gateways with a DNS name or node addresses, by network and by the istiod that knows them.
	// The prediction lists the pods behind them instead.
	unresolved map[string]map[*mesh.View]*eastWestGateway
	// managed has the networks whose gateways the input defines, in either revision.
	managed map[string]bool
}

func (n *Network) indexEastWestGateways() *eastWestIndex {
	x := &eastWestIndex{map[netip.AddrPort]*eastWestGateway{}, map[string]map[*mesh.View]*eastWestGateway{}, map[string]bool{}}
	for i := 0; len(n.clusters) > 1 && i < len(n.Mesh.Views); i++ {
		for _, g := range n.Mesh.Views[i].NetworkGateways() {
			x.addHBONEGateway(n, n.Mesh.Views[i], &g)
			if g.Port == 0 {
				continue
			}
			gateway := &eastWestGateway{g.Network, n.gatewayService(&g), g.Port}
			for j := 0; gateway.service != nil && j < len(gateway.service.Spec.Ports); j++ {
				if port := gateway.service.Spec.Ports[j]; int(port.NodePort) == g.Port {
					gateway.port = int(port.Port)
				}
			}
			if address := n.Mesh.Views[i].GatewayIP(g.Address); address.IsValid() {
				x.byAddress[netip.AddrPortFrom(address, uint16(g.Port))] = gateway
			} else {
				if x.unresolved[g.Network] == nil {
					x.unresolved[g.Network] = map[*mesh.View]*eastWestGateway{}
				}
				x.unresolved[g.Network][n.Mesh.Views[i]] = gateway
			}
			x.managed[g.Network] = true
		}
	}
	for _, view := range n.Mesh.Views {
		x.addAmbientGateways(n, view)
	}
	for network := range n.UnaddressedGateways() {
		x.managed[network] = true
	}
	return x
}

// gatewayService returns the Service that has a gateway's address. Manifests have no load balancer addresses,
// so otherwise it returns a Service that forwards the port to a gateway pod in the same network.
func (n *Network) gatewayService(g *mesh.NetworkGateway) (found *Service) {
	if g.Object.Kind == "Service" {
		return n.In(g.Object.Cluster).Service(g.Object.Namespace, g.Object.Name)
	}
	for _, svc := range n.Services() {
		balancers := n.Mesh.Snapshot.In(svc.Cluster).Balancers[svc.Namespace+"/"+svc.Name]
		if slices.Contains(balancers, g.Address) || slices.Contains(svc.Spec.ExternalIPs, g.Address) || svc.Spec.LoadBalancerIP == g.Address {
			return svc
		}
		for _, port := range svc.Spec.Ports {
			for i := 0; found == nil && (int(port.Port) == g.Port || int(port.NodePort) == g.Port) && i < len(svc.addressRecords()); i++ {
				if pod := n.In(svc.Cluster).pods().byAddress[svc.addressRecords()[i].Address.Addr()]; pod.IsGateway() && pod.network == g.Network {
					found = svc
				}
			}
		}
	}
	return found
}

// leavesCluster reports whether an address can belong to another cluster or to an east-west gateway.
func (n *Network) leavesCluster(to netip.AddrPort) bool {
	return len(n.clusters) > 1 && (n.eastWest().byAddress[to] != nil ||
		slices.ContainsFunc(n.clusters, func(c *Network) bool { return c != n && c.pods().byAddress[to.Addr()] != nil }))
}

func (crossClusterHop) forward(n *Network, f *Flow) []branch {
	to := f.NextHop()
	gateway, pod := n.eastWest().byAddress[to], n.podFor(to.Addr(), f.Endpoint)
	if f.entersAmbientGateway() {
		if subject := unmodeledCrossing(f, gateway); subject != "" {
			return finishUnmodeled(subject)
		}
	}
	if gateway == nil && (pod == nil || pod.Cluster == n.cluster) {
		next, flow := n.connectLocally(*f)
		return proceed(Step{}, next, flow)
	}
	// For the NetworkPolicies of each cluster, the other end is an external host.
	leaving := f.to(netip.AddrPortFrom(ExternalAddress, to.Port()))
	leaving.Tunnel = nil
	egress := NetworkPolicy.forward(n, leaving)
	if egress[0].next == nil {
		return egress
	}
	step := *egress[0].step
	if gateway == nil && inDifferentNetworks(f.From, pod) {
		if gateway = n.eastWest().unresolved[pod.network][f.From.view]; gateway == nil || f.Endpoint == nil || !calls.OfMesh(f.Endpoint.TLS) {
			if step.Unconnected = pod; n.knowsGatewaysOf(pod) {
				return finish(step, NoNetworkGateway)
			}
			gateway, step.doubt = nil, NetworkGatewayUnknown
		}
	}
	if gateway != nil {
		return n.enter(gateway, f, &step)
	}
	next := *f
	next.At = pod
	return proceed(step, NetworkPolicy, &next)
}

func inDifferentNetworks(client, server *Pod) bool {
	return client != nil && client.network != "" && server.network != "" && client.network != server.network
}

// knowsGatewaysOf reports whether the input would contain an east-west gateway for a pod's network, if one existed.
func (n *Network) knowsGatewaysOf(pod *Pod) bool {
	return n.eastWest().managed[pod.network] || n.In(pod.Cluster).Inventory().Complete()
}

// enter spreads a connection over the pods of an east-west gateway.
func (n *Network) enter(gateway *eastWestGateway, f *Flow, leaving *Step) []branch {
	if gateway.service == nil {
		return finishUnmodeled("the east-west gateway of network " + gateway.network + " (not in the input)")
	}
	outer := f.to(netip.AddrPortFrom(f.Destination.Addr(), uint16(gateway.port)))
	if f.entersAmbientGateway() {
		outer.Tunnel = nil
	}
	branches := n.In(gateway.service.Cluster).balance(gateway.service, outer)
	for i := range branches {
		if b := &branches[i]; b.next == nil {
			b.step.Outcome = outcomeFor(NetworkGatewayDown)
		} else {
			b.step.Block, b.step.doubt, b.flow.EastWest = leaving.Block, leaving.doubt, true
			b.flow.restoreTunnel(f)
		}
	}
	return branches
}

func (crossClusterHop) inspect(n *Network, f *Flow, fp *Fingerprint) {
	to := f.NextHop()
	if f.entersAmbientGateway() {
		n.inspectAmbientGateway(f, fp)
		return
	}
	if gateway := n.eastWest().byAddress[to]; gateway != nil {
		n.inspectGateway(gateway, fp)
		return
	}
	for _, c := range n.clusters { // which of them receives the connection depends on the endpoint
		pod := c.pods().byAddress[to.Addr()]
		if pod != nil {
			fp.addText(pod.Cluster, pod.network)
			addValue(fp, n.knowsGatewaysOf(pod))
			for _, view := range n.Mesh.Views {
				if gateway := n.eastWest().unresolved[pod.network][view]; gateway != nil {
					fp.addText(view.Home.Name, view.Revision)
					n.inspectGateway(gateway, fp)
				}
			}
		}
		if pod != nil || c == n {
			next, flow := c.connectLocally(*f)
			next.inspect(n.In(c.cluster), flow, fp)
		}
	}
}

func (n *Network) inspectGateway(gateway *eastWestGateway, fp *Fingerprint) {
	if fp.addText("east-west gateway"); gateway.service != nil {
		n.In(gateway.service.Cluster).inspectService(gateway.service, gateway.port, fp)
		return
	}
	for _, pod := range n.Pods() { // any change behind the gateway can matter
		for i := 0; pod.network == gateway.network && i < len(pod.Proxy().Targets); i++ {
			owner, port := n.In(pod.Cluster), uint16(pod.Proxy().Targets[i].TargetPort)
			next, flow := owner.connectLocally(Flow{Call: calls.Call{Destination: netip.AddrPortFrom(pod.Address, port)}})
			next.inspect(owner, flow, fp)
		}
	}
}

// trustsServer reports whether the proxy that opened TLS accepts the identity of the pod that the flow is at.
// An east-west gateway passes TLS through, so the client verifies the pod behind it.
func (f *Flow) trustsServer() bool {
	opened := f
	for opened.Origin != nil && opened.Origin.Flow.EastWest {
		opened = opened.Origin.Flow
	}
	return f.EastWest || opened.Origin == nil || opened.Origin.Envoy.Upstream.Trusts(*opened.Endpoint, f.At.Identity())
}

// forwardTargets omits the other networks from the endpoints of an east-west gateway, unless it has nothing else. A gateway without
// ISTIO_META_REQUESTED_NETWORK_VIEW sends some connections back, but they still end at one of the same pods.
func (n *Network) forwardTargets(f *Flow, endpoints []calls.Endpoint) []calls.Endpoint {
	if !f.EastWest || f.AtAmbientGateway() {
		return endpoints
	}
	own := slices.DeleteFunc(slices.Clone(endpoints), func(e calls.Endpoint) bool {
		pod := n.podFor(e.Address.Addr(), &e)
		return n.eastWest().byAddress[e.Address] != nil || pod != nil && inDifferentNetworks(f.At, pod)
	})
	if len(own) == 0 {
		return endpoints
	}
	return own
}

// Network returns the Istio network of the pod. It is empty if the mesh has only one cluster.
func (p *Pod) Network() string { return p.network }
