package dataplane

import (
	"net/netip"
	"slices"
	"strings"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// Access is how far a connection from another network gets on its way through an east-west gateway.
type Access int

// The levels of access, from the worst to the best.
const (
	AccessNotExposed  Access = iota // the gateway has no filter chain for the backend
	AccessNoEndpoints               // the gateway has no endpoints for the backend
	AccessDenied                    // a NetworkPolicy blocks connections to or from the gateway
	AccessUncertain                 // a NetworkPolicy may block them
	AccessOpen
)

var accessByVerdict = map[netpol.Verdict]Access{netpol.Denied: AccessDenied, netpol.Unknown: AccessUncertain, netpol.Allowed: AccessOpen}

// EastWestAccess returns the best access that any east-west gateway among the pods gives to each backend.
// It needs no client, so it also covers the clients in clusters outside the input.
func (n *Network) EastWestAccess(pods []*Pod) map[Backend]Access {
	access, seen := map[Backend]Access{}, map[objectName]bool{}
	for _, pod := range pods {
		if !pod.IsGateway() || !pod.proxy.MayBeEastWestGateway() {
			continue
		}
		if name := (objectName{pod.Namespace, pod.Workload()}); !seen[name] {
			seen[name] = true
			n.In(pod.Cluster).addAccess(pod, access)
		}
	}
	return access
}

func (n *Network) addAccess(gateway *Pod, access map[Backend]Access) {
	resources, allows := n.outboundResources(gateway), func(from, to netpol.Peer, port uint32) Access {
		return accessByVerdict[n.policies().Evaluate(netpol.Connection{From: from, To: to, Port: int(port)}).Verdict]
	}
	endpoints := endpointsByCluster(resources)
	for _, r := range resources.LDS {
		listener, _ := r.Message.(*listenerv3.Listener)
		entry := allows(netpol.Peer{}, gateway.peer(), listener.GetAddress().GetSocketAddress().GetPortValue())
		for i := range r.Parts {
			for _, to := range r.Parts[i].To {
				cluster, level := strings.TrimPrefix(to, "cluster "), entry
				if !strings.HasPrefix(cluster, "outbound_.") {
					continue
				}
				if len(endpoints[cluster]) == 0 {
					level = AccessNoEndpoints
				}
				for _, address := range endpoints[cluster] {
					if pod := n.pods().byAddress[address.Addr()]; pod != nil {
						level = min(level, allows(gateway.peer(), pod.peer(), uint32(address.Port())))
					}
				}
				access[backendOf(cluster)] = max(access[backendOf(cluster)], level)
			}
		}
	}
}

// TunnelAccess returns the worst decision of the NetworkPolicies on the way from another network, through an ambient
// east-west gateway, to some pods. If the input has no such gateway, one is assumed in istiod's namespace.
func (n *Network) TunnelAccess(view *mesh.View, servers []*Pod) netpol.Decision {
	worst := netpol.Decision{Verdict: netpol.Allowed}
	if n.policies() == nil || len(servers) == 0 {
		return worst
	}
	evaluate := func(from, to netpol.Peer) {
		if d := n.policies().Evaluate(netpol.Connection{From: from, To: to, Port: mesh.HBONEPort}); d.Verdict != netpol.Allowed {
			worst.Verdict = min(worst.Verdict, d.Verdict)
			worst.Policies = append(worst.Policies, d.Policies...)
		}
	}
	var gateways []netpol.Peer
	for _, proxy := range view.Proxies {
		if proxy.IsAmbientGateway() {
			gateways = append(gateways, n.PodOf(proxy).peer())
		}
	}
	if gateways == nil {
		gateways = append(gateways, netpol.AssumedPod(view.Namespace, "istio-eastwestgateway", nil))
	}
	for _, gateway := range gateways {
		evaluate(netpol.Peer{}, gateway)
		for _, server := range servers {
			evaluate(gateway, server.peer())
		}
	}
	return worst
}

func (n *Network) outboundResources(pod *Pod) result.Resources {
	_, load := n.configs.source(pod.proxy, false)
	return load()
}

// endpointsByCluster returns the endpoint addresses of each EDS cluster.
func endpointsByCluster(resources result.Resources) map[string][]netip.AddrPort {
	endpoints := map[string][]netip.AddrPort{}
	for _, assignment := range messages[*endpointv3.ClusterLoadAssignment](resources.EDS) {
		for _, group := range assignment.GetEndpoints() {
			for _, e := range group.GetLbEndpoints() {
				socket, name := e.GetEndpoint().GetAddress().GetSocketAddress(), assignment.GetClusterName()
				address := FirstAddress([]string{socket.GetAddress()})
				endpoints[name] = append(endpoints[name], netip.AddrPortFrom(address, uint16(socket.GetPortValue())))
			}
		}
	}
	return endpoints
}

// UnexposedClusters returns a function that finds the Envoy clusters that a client sends to an east-west gateway which does not
// expose them. The function returns the gateway's Service for each of those clusters.
func (n *Network) UnexposedClusters() func(client *Pod) map[string]*Service {
	access := map[*Service]map[Backend]Access{} // nil for a gateway without pods in the input
	for _, g := range n.eastWest().byAddress {
		if g.service == nil || access[g.service] != nil {
			continue
		}
		if pods := n.Backends(g.service); slices.ContainsFunc(pods, (*Pod).IsGateway) {
			access[g.service] = n.EastWestAccess(pods)
		}
	}
	return func(client *Pod) map[string]*Service {
		if len(access) == 0 {
			return nil
		}
		unexposed := map[string]*Service{}
		for cluster, addresses := range endpointsByCluster(n.outboundResources(client)) {
			for _, address := range addresses {
				if g := n.eastWest().byAddress[address]; g != nil && access[g.service] != nil &&
					access[g.service][backendOf(cluster)] == AccessNotExposed {
					unexposed[cluster] = g.service
				}
			}
		}
		return unexposed
	}
}
