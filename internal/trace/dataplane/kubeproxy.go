package dataplane

import (
	"cmp"
	"net/netip"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// kubeProxyHop translates the cluster IP of a Service to its endpoints. A proxy that selects an
// endpoint itself skips this hop.
type kubeProxyHop struct{}

func (kubeProxyHop) forward(n *Network, f *Flow) []branch {
	return n.balance(n.services().byAddress[f.Destination.Addr()], f)
}

func (kubeProxyHop) inspect(n *Network, f *Flow, fp *Fingerprint) {
	svc, port := n.services().byAddress[f.Destination.Addr()], int(f.Destination.Port())
	n.inspectService(svc, port, fp)
	n.kubeProxyTopology(svc, port).inspect(fp)
}

// kubeProxyTopology follows Kubernetes' pkg/proxy/topology.go. kube-proxy applies trafficDistribution through hints in the
// EndpointSlices, which are assumed to exist if every endpoint has a zone.
func (n *Network) kubeProxyTopology(svc *Service, number int) *topology {
	port := svc.Port(number)
	if t, known := svc.topologies[number]; known || port == nil || !svc.nodeLocal() && svc.Spec.TrafficDistribution == nil {
		return t
	}
	var tiers []wds.Tier
	switch {
	case svc.nodeLocal():
		tiers = []wds.Tier{wds.SameNode}
	case strings.EqualFold(svc.Annotations[corev1.AnnotationTopologyMode], "auto"): // takes precedence, and can use any endpoint
	case *svc.Spec.TrafficDistribution == corev1.ServiceTrafficDistributionPreferSameNode:
		tiers = []wds.Tier{wds.SameNode, wds.SameZone}
	default:
		tiers = []wds.Tier{wds.SameZone}
	}
	nodes, byAddress := n.pods().anonymous.view.Nodes, map[netip.Addr]wds.Location{}
	for _, slice := range svc.slices {
		for i := range slice.Endpoints {
			e := &slice.Endpoints[i]
			address := FirstAddress(e.Addresses)
			location := cmp.Or(n.pods().byAddress[address].Location(), wds.Location{Locality: wds.NodeLocality(nodes[e.Node]), Node: e.Node})
			if byAddress[address] = location; !svc.nodeLocal() && (location.Zone == "" || e.Zone == "" && !slice.Assumed) {
				tiers = nil
			}
		}
	}
	endpoints := svc.endpoints(port)
	locations := make([]wds.Location, len(endpoints))
	for i, e := range endpoints {
		locations[i] = byAddress[e.Address.Addr()]
	}
	if svc.topologies == nil {
		svc.topologies = map[int]*topology{}
	}
	svc.topologies[number] = n.newTopology(tiers, svc.nodeLocal(), endpoints, locations)
	return svc.topologies[number]
}

// balance spreads a flow over the endpoints of a Service.
func (n *Network) balance(svc *Service, f *Flow) []branch {
	step := Step{Object: svc.Ref()}
	groups, failure := n.backends(svc, int(f.Destination.Port()))
	if t := n.kubeProxyTopology(svc, int(f.Destination.Port())); t != nil && f.From != nil && f.From.Cluster == svc.Cluster {
		if groups = n.groupReplicas(t.choose(f.From).endpoints); len(groups) == 0 {
			failure = NoLocalEndpoints
		}
	}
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
