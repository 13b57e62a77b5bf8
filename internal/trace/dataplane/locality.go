package dataplane

import (
	"fmt"
	"hash/maphash"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/scheduling"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Location returns where a pod runs. It is zero if the input does not specify the node.
func (p *Pod) Location() wds.Location {
	if p == nil || p.Node == "" {
		return wds.Location{}
	}
	return wds.Location{Locality: wds.NodeLocality(p.view.Nodes[p.Node]), Node: p.Node}
}

// possibleNodes returns the pod's node, or the nodes that its workload selects. It returns none if the pod can run anywhere.
func (p *Pod) possibleNodes() []string {
	switch {
	case p == nil:
		return nil
	case p.Node != "":
		return []string{p.Node}
	case p.nodes == nil:
		p.nodes = []string{}
		kind, name := mesh.OwnerOf(p.Pod)
		w := p.home.Snapshot.FindWorkload(snapshot.Key{Kind: kind, Namespace: p.Namespace, Name: name})
		if w != nil && w.Placement != nil {
			p.nodes = append(p.nodes, scheduling.DaemonNodes(w.Placement, p.home.Snapshot.Nodes, nil)...)
		}
	}
	return p.nodes
}

// topology selects the endpoints of a service port that are closest to a client, for both ztunnel and kube-proxy.
// A nil topology means that every client uses all endpoints.
type topology struct {
	tiers    []wds.Tier // most preferred first
	areas    map[area]*endpointChoice
	all      *endpointChoice // for a client on an unknown node
	fallback *endpointChoice // for a client in none of the areas

	digest     uint64
	conditions []*Condition // one for each class of choices, except the class of all
}

// area is a node, a zone or another part of the cluster.
type area struct {
	tier wds.Tier
	wds.Location
}

type endpointChoice struct {
	endpoints []calls.Endpoint
	class     uint64 // equal for choices that lead to the same workloads and ports
}

// newTopology returns nil if too little is known about the endpoints' nodes. In strict mode, there is no fallback.
func (n *Network) newTopology(tiers []wds.Tier, strict bool, endpoints []calls.Endpoint, locations []wds.Location) *topology {
	if len(tiers) == 0 || len(endpoints) == 0 {
		return nil
	}
	t := &topology{tiers: tiers, areas: map[area]*endpointChoice{}, all: n.newChoice(endpoints)}
	if t.fallback = t.all; strict {
		t.fallback = &endpointChoice{}
	}
	var order []area // keeps reports reproducible
	members := map[area][]calls.Endpoint{}
	if slices.ContainsFunc(endpoints, n.isUnscheduled) {
		if endpoints, locations = n.onPossibleNodes(endpoints); endpoints == nil || !strict || tiers[0] != wds.SameNode {
			return nil
		}
	}
	for i, location := range locations {
		for _, tier := range tiers {
			key := area{tier, location.Within(tier)}
			if members[key] = append(members[key], endpoints[i]); len(members[key]) == 1 {
				order = append(order, key)
			}
		}
	}
	classes := slices.Compact([]uint64{t.all.class, t.fallback.class})
	for _, key := range order {
		choice := n.newChoice(members[key])
		if t.areas[key] = choice; !slices.Contains(classes, choice.class) {
			classes = append(classes, choice.class)
		}
		t.digest += maphash.Comparable(seed, [4]any{key, choice.class, t.all.class, strict})
	}
	for _, class := range classes[1:] {
		t.conditions = append(t.conditions, &Condition{
			Key: fmt.Sprint("topology ", t.digest, class), Matches: func(client *Pod) bool { return t.choose(client).class == class },
		})
	}
	return t
}

// onPossibleNodes assumes a replica on every node that can run one. It returns nil if a pod can run anywhere.
func (n *Network) onPossibleNodes(endpoints []calls.Endpoint) (placed []calls.Endpoint, locations []wds.Location) {
	seen := map[[2]string]bool{}
	for _, e := range endpoints {
		pod := n.pods().byAddress[e.NextHop().Addr()]
		if len(pod.possibleNodes()) == 0 {
			return nil, nil
		}
		if key := [2]string{pod.Workload(), pod.Node}; !seen[key] {
			seen[key] = true
			for _, node := range pod.possibleNodes() {
				placed, locations = append(placed, e), append(locations, wds.Location{Node: node})
			}
		}
	}
	return placed, locations
}

func (n *Network) isUnscheduled(e calls.Endpoint) bool {
	pod := n.pods().byAddress[e.NextHop().Addr()]
	return pod != nil && pod.Node == ""
}

func (n *Network) newChoice(endpoints []calls.Endpoint) *endpointChoice {
	choice, seen := &endpointChoice{endpoints: endpoints}, map[[3]any]bool{}
	for _, e := range endpoints {
		key := [3]any{e.Address, e.Name}
		if pod := n.pods().byAddress[e.NextHop().Addr()]; pod != nil {
			key = [3]any{e.Address.Port(), pod.Attributes(), n.policySet(pod).digest}
		}
		if !seen[key] {
			seen[key] = true
			choice.class += maphash.Comparable(seed, key)
		}
	}
	return choice
}

func (t *topology) choose(client *Pod) *endpointChoice {
	location := client.Location()
	if location.Node == "" {
		nodes := client.possibleNodes()
		hasEndpoint := func(node string) bool { return t.areas[area{wds.SameNode, wds.Location{Node: node}}] != nil }
		unserved := len(slices.DeleteFunc(slices.Clone(nodes), hasEndpoint))
		if unserved > 0 && t.tiers[0] == wds.SameNode && (unserved == len(nodes) || client.Owner.Kind == "DaemonSet") { // it runs on all
			return t.fallback
		}
		return t.all
	}
	for _, tier := range t.tiers {
		if choice := t.areas[area{tier, location.Within(tier)}]; choice != nil {
			return choice
		}
	}
	return t.fallback
}

// distinguishesClients reports whether a client's node can affect the outcome of its requests.
func (t *topology) distinguishesClients() bool { return t != nil && len(t.conditions) > 0 }

func (t *topology) inspect(fp *Fingerprint) {
	if t.distinguishesClients() {
		fp.add(t.digest)
		fp.addConditions(t.conditions...)
	}
}

// placementCache belongs to one cluster.
type placementCache struct {
	topologies []*topology // those that distinguish clients
	byNode     map[string]uint64
}

// Placement is equal for the pods of a cluster whose nodes lead them to the same workloads behind every service.
func (n *Network) Placement(pod *Pod) uint64 {
	if pod.relays() || len(pod.possibleNodes()) == 0 {
		return 0
	}
	n = n.In(pod.Cluster)
	cache := &n.services().placements
	if cache.byNode == nil {
		cache.byNode = map[string]uint64{}
		cache.topologies = slices.DeleteFunc(n.topologies(), func(t *topology) bool { return !t.distinguishesClients() })
	}
	nodes := pod.Owner.Kind + " " + strings.Join(pod.possibleNodes(), ",")
	if _, known := cache.byNode[nodes]; !known {
		var fp Fingerprint
		for _, t := range cache.topologies {
			fp.add(t.choose(pod).class)
		}
		cache.byNode[nodes] = fp.Digest
	}
	return cache.byNode[nodes]
}

func (n *Network) topologies() (list []*topology) {
	for _, svc := range n.services().all {
		for _, port := range svc.Spec.Ports {
			list = append(list, n.kubeProxyTopology(svc, int(port.Port)))
		}
	}
	for _, svc := range wds.Of(n.ztunnelView()).Services {
		for _, port := range svc.Ports {
			if len(svc.LoadBalancing.RoutingPreference) > 0 {
				endpoints, locations := serviceEndpoints(svc, netip.AddrPortFrom(ExternalAddress, uint16(port.ServicePort)))
				list = append(list, n.ztunnelTopology(svc, endpoints, locations))
			}
		}
	}
	return list
}

func (s *Service) nodeLocal() bool {
	policy := s.Spec.InternalTrafficPolicy
	return policy != nil && *policy == corev1.ServiceInternalTrafficPolicyLocal && len(s.ClusterIPs) > 0
}

// AssumesLocalEndpoint reports whether a Service with internalTrafficPolicy Local is only assumed to have a pod on the
// client's node. A DaemonSet with a pod for every known node needs no assumption. The Service can be nil.
func (n *Network) AssumesLocalEndpoint(client *Pod, svc *Service) bool {
	if svc == nil || !svc.nodeLocal() {
		return false
	}
	n = n.In(svc.Cluster)
	records, daemons := svc.addressRecords(), 0
	for _, record := range records {
		if pod := n.pods().byAddress[record.Address.Addr()]; pod != nil && pod.Owner.Kind == "DaemonSet" {
			daemons++
		}
	}
	return len(records) > 0 && daemons < max(1, len(client.view.Nodes)) && (client.Node == "" || slices.ContainsFunc(records, n.isUnscheduled))
}

// NodesWithoutZtunnel returns the nodes that can run an ambient pod, although no DaemonSet of ztunnel selects them.
func (n *Network) NodesWithoutZtunnel() (nodes []string, daemonSet *snapshot.Workload) {
	all, seen := n.Mesh.Snapshot.Nodes, map[string]bool{}
	for _, daemonSet = range n.ztunnelDaemonSets() {
		if daemonSet.Placement == nil { // a snapshot file does not store it
			return nil, nil
		}
		for _, node := range scheduling.DaemonNodes(daemonSet.Placement, all, nil) {
			seen[node] = true
		}
	}
	if daemonSet == nil || len(seen) == len(all) {
		return nil, nil
	}
	untainted := scheduling.DaemonNodes(&corev1.PodSpec{}, all, nil)
	for _, pod := range n.ownPods() {
		possible := untainted
		if !pod.Ambient {
			continue
		} else if own := pod.possibleNodes(); len(own) > 0 {
			possible = own
		}
		for _, node := range possible {
			if !seen[node] && pod.view.Nodes[node] != nil {
				seen[node], nodes = true, append(nodes, node)
			}
		}
	}
	return nodes, daemonSet
}
