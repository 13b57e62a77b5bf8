package dataplane

import (
	"github.com/mesh-audit/mesh-audit/audit/calls"
)

// kubeProxyHop translates the cluster IP of a Service to its endpoints. A proxy that selects an
// endpoint itself skips this hop.
type kubeProxyHop struct{}

func (kubeProxyHop) forward(n *Network, f *Flow) []branch {
	return n.balance(n.services().byAddress[f.Destination.Addr()], f)
}

func (kubeProxyHop) inspect(n *Network, f *Flow, fp *Fingerprint) {
	n.inspectService(n.services().byAddress[f.Destination.Addr()], int(f.Destination.Port()), fp)
}

// balance spreads a flow over the endpoints of a Service.
func (n *Network) balance(svc *Service, f *Flow) []branch {
	step := Step{Object: svc.Ref()}
	groups, failure := n.backends(svc, int(f.Destination.Port()))
	if failure != "" {
		return finish(step, failure)
	}
	branches := make([]branch, len(groups))
	for i, group := range groups {
		_, flow := n.connectLocally(*f.to(group.endpoint.Address)) // an address is translated only once
		branches[i] = branch{group.share, &step, NetworkPolicy, flow}
	}
	return branches
}

func (n *Network) inspectService(svc *Service, port int, fp *Fingerprint) {
	groups, failure := n.backends(svc, port)
	fp.addText(string(failure))
	for _, group := range groups {
		addValue(fp, group.share)
		if n.services().byAddress[group.endpoint.Address.Addr()] != nil {
			continue
		}
		if to := group.endpoint.Address; n.leavesCluster(to) { // as in balance, the address belongs to this cluster
			_, flow := n.connectLocally(Flow{Call: calls.Call{Destination: to}})
			fp.add(uint64(to.Port()))
			NetworkPolicy.inspect(n, flow, fp)
			continue
		}
		n.inspectAddress(group.endpoint.Address, fp)
	}
}

// backends returns the endpoints of a Service port, or the reason why it refuses connections.
func (n *Network) backends(svc *Service, number int) ([]replicaGroup, Reason) {
	port := svc.Port(number)
	if port == nil {
		return nil, NoServicePort
	}
	groups, known := svc.backends[number]
	if !known {
		if svc.backends == nil {
			svc.backends = map[int][]replicaGroup{}
		}
		groups = n.groupReplicas(svc.endpoints(port))
		for i := range groups {
			groups[i].endpoint = new(*groups[i].endpoint) // lets the other replicas be freed
		}
		svc.backends[number] = groups
	}
	if len(groups) == 0 {
		return nil, NoEndpoints
	}
	return groups, ""
}
