package dataplane

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/calls"
)

// stage is a check that a request must pass. A request that fails one has passed all earlier ones.
type stage int

const (
	routing stage = iota // everything before a proxy selects a cluster
	serviceExists
	portExists
	clusterExists
	hasEndpoints
	connecting
	handshake
	authorization
	passedAll
)

func (p *Path) failedStage() stage {
	switch last, reason := p.Last(), p.Outcome.Reason; {
	case !p.Outcome.Failed():
		return passedAll
	case reason == NoCluster && p.BackendService() == nil:
		return serviceExists
	case reason == NoCluster && p.BackendPort() == nil, reason == NoServicePort:
		return portExists
	case reason == NoCluster:
		return clusterExists
	case reason == NoHealthyUpstream, reason == NoEndpoints, reason == NoLocalEndpoints, reason == EndpointNotResolved:
		return hasEndpoints
	case last.Hop != Container && (last.Flow.Via != calls.Inbound || last.Flow.At.relays()):
		return routing
	case last.Block != nil, last.Startup != nil, last.Hop == CrossCluster:
		return connecting
	case reason == DeniedByPolicy && !last.Authorization.RequiresMTLS(), reason == InvalidToken, reason == AuthorizerFailed:
		return authorization
	}
	return handshake
}

// routers returns the steps in which a proxy selected a backend.
func (p *Path) routers() []*Step {
	return slices.DeleteFunc(slices.Clone(p.Steps), func(s *Step) bool { return s.Backend().Host == "" })
}

// isDenied reports whether access control ends a path. That is usually intended.
func (p *Path) isDenied() bool {
	return slices.Contains([]Reason{DeniedByPolicy, InvalidToken, BlockedByNetworkPolicy}, p.Outcome.Reason) ||
		p.Outcome.Reason == NoFilterChain && p.Last().Flow.Origin == nil
}

// isWithdrawn reports whether the destination is not offered to the client. Withdrawing one that did not work is a cleanup.
func (p *Path) isWithdrawn() bool {
	reasons := []Reason{NoSuchHost, NoServicePort, NotExposed, NoGateway, NoListener, NoRoute, DirectResponse, RegistryOnly}
	return slices.Contains(reasons, p.Outcome.Reason) || p.Outcome.Reason == NoFilterChain && p.Backend().Host == ""
}

// NewFault examines a request that fails in both meshes. It returns a path in the head that fails a check which the request passes
// in the base, or nil. A repair that only lets the request reach another old fault gives nil, and so does a second denial.
func NewFault(base *Network, before []Path, head *Network, after []Path) *Path {
	for i := range after {
		p := &after[i]
		if !p.Outcome.Failed() || p.isWithdrawn() {
			continue
		}
		earlier := slices.DeleteFunc(slices.Clone(before), func(old Path) bool { return old.Backend() != p.Backend() })
		if len(earlier) == 0 {
			earlier = before
		}
		if p.failsBefore(earlier) {
			return p
		}
		old := Worst(earlier)
		if !old.Outcome.Failed() || old.isDenied() || old.Backend().Host != p.Backend().Host {
			continue
		}
		if was, is := base.pastRoute(old, p.Backend().Port), head.pastRoute(p, p.Backend().Port); was != nil && is != nil {
			if hidden := Worst(is); hidden.failedStage() != handshake && hidden.failsBefore(was) { // pastRoute only assumes its TLS mode
				return hidden
			}
		}
	}
	return nil
}

// failsBefore reports whether all other paths pass the check that p fails.
func (p *Path) failsBefore(others []Path) bool {
	return !slices.ContainsFunc(others, func(other Path) bool {
		return other.Outcome.Fate == Unknown || other.failedStage() <= p.failedStage() || other.isDenied() && p.isDenied() ||
			other.isWithdrawn() || len(other.routers()) < len(p.routers()) // each proxy starts the checks again
	})
}

// pastRoute continues a request as if its last route worked: it goes to the backend's Service with mutual TLS.
// It uses the Service's first port if the given one is missing, and returns nil if the backend has no cluster IP.
func (n *Network) pastRoute(p *Path, port int) []Path {
	routers := p.routers()
	if len(routers) == 0 {
		return nil
	}
	at := routers[len(routers)-1].Flow
	n = n.at(at)
	addresses := n.serviceAddresses(at.At, p.Backend().Host)
	if len(addresses) == 0 {
		return nil
	}
	f := Flow{Call: at.Call, Request: at.Request, From: at.At}
	f.TLS, f.Tunnel, f.Source = nil, nil, netip.AddrPortFrom(at.At.Address, clientPort)
	f.Destination = addresses[max(0, slices.IndexFunc(addresses, func(a netip.AddrPort) bool { return int(a.Port()) == port }))]
	f = f.withAutoMTLS()
	f.TLS[0].Identity = cmp.Or(f.TLS[0].Identity, at.At.Identity())
	return n.trace(n.connect(f))
}

// serviceAddresses returns the cluster IP of a host's Service with each of its ports.
func (n *Network) serviceAddresses(client *Pod, host string) (addresses []netip.AddrPort) {
	for _, model := range client.view.ServicesByHost(host) {
		if svc := n.Service(model.Namespace, model.ObjectName); model.Kubernetes && svc != nil && len(svc.ClusterIPs) > 0 {
			for _, port := range model.Ports {
				addresses = append(addresses, netip.AddrPortFrom(svc.ClusterIPs[0], uint16(port.Number)))
			}
		}
	}
	return addresses
}
