package dataplane

import (
	"hash/maphash"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// Ports that a pod needs regardless of its requests.
const (
	xdsPort = 15012
	dnsPort = 53
)

// egressState is the effect of NetworkPolicies on a pod as a client.
type egressState struct {
	digest uint64
	block  *Block
}

// BlockedDependency returns the connection to istiod or DNS that NetworkPolicies deny a pod, or nil.
// A proxy that cannot reach both never becomes ready.
func (n *Network) BlockedDependency(pod *Pod) *Block { return n.egressOf(pod).block }

// AssumeDependencies makes traces assume that a pod reaches istiod and DNS. Call it after FilterNetworkPolicies.
func (n *Network) AssumeDependencies(pod *Pod) {
	pod.egress = &egressState{digest: n.In(pod.Cluster).policies().EgressDigest(pod.Pod)}
}

// egressDigest is equal for clients that have the same cluster, network, egress rules, blocked dependencies and start-up problem.
func (n *Network) egressDigest(pod *Pod) uint64 {
	digest := n.egressOf(pod).digest + n.startupDigest(pod)
	if pod.lacksClusterDNS() {
		digest += maphash.Comparable(seed, NoClusterDNS)
	}
	if pod.Cluster == "" && pod.network == "" {
		return digest
	}
	return digest + maphash.Comparable(seed, [2]string{pod.Cluster, pod.network})
}

func (n *Network) egressOf(pod *Pod) egressState {
	n = n.In(pod.Cluster)
	policies := n.policies()
	if policies == nil {
		return egressState{}
	}
	if pod.egress != nil {
		return *pod.egress
	}
	state := egressState{digest: policies.EgressDigest(pod.Pod)}
	if d := policies.EvaluateDNS(pod.peer()); d.Verdict == netpol.Denied {
		state.block = &Block{d, DNSBlocked, describePeer(pod, ""), "cluster DNS", dnsPort}
	}
	if istiod := n.istiod(pod.view); istiod.Pod != nil && pod.HasProxy() && pod.home == pod.view.Home {
		if d := policies.Evaluate(netpol.Connection{From: pod.peer(), To: istiod, Port: xdsPort}); d.Verdict == netpol.Denied {
			state.block = &Block{d, IstiodBlocked, describePeer(pod, ""), "istiod", xdsPort}
			state.digest++
		}
	}
	pod.egress = &state
	return state
}

// istiod returns a pod of a control plane. The peer has no pod if the control plane runs outside the cluster.
func (n *Network) istiod(view *mesh.View) netpol.Peer {
	peer, known := n.istiods[view]
	if known || view.Istiod == nil && view.Whole {
		return peer
	}
	peer = netpol.AssumedPod(view.Namespace, "istiod", map[string]string{"app": "istiod"})
	for i := range n.pods().all {
		if pod := &n.pods().all[i]; view.Istiod != nil && pod.Namespace == view.Namespace && snapshot.Selects(view.Istiod.PodLabels, pod.Labels) {
			peer = pod.peer()
			break
		}
	}
	n.istiods[view] = peer
	return peer
}

func finishBlocked(block *Block) []branch {
	return finish(Step{Object: block.Policies[0], Block: block}, block.Reason)
}
