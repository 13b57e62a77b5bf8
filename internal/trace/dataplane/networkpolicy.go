package dataplane

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// networkPolicyHop applies NetworkPolicies to a connection after address translation.
type networkPolicyHop struct{}

// Block is a connection that NetworkPolicies deny, or may deny.
type Block struct {
	netpol.Decision
	Reason   Reason
	From, To string // descriptions of the two ends
	Port     int
}

func (networkPolicyHop) forward(n *Network, f *Flow) []branch {
	if n.policies() == nil || !n.subjectToPolicies(f) {
		return proceed(Step{}, InboundCapture, f)
	}
	c := netpol.Connection{From: sourcePeer(f), To: n.destinationPeer(f), Port: int(f.NextHop().Port())}
	if c.Port == 0 && f.Endpoint != nil {
		c.Port = int(endpointPort(f.Endpoint))
	}
	decision, from := n.policies().Evaluate(c), describePeer(f.From, "external clients")
	if f.fromSystemClient() {
		decision, from = n.admitsSystemClient(f.Request.Source.System, c), string(f.Request.Source.System)
	}
	if decision.Verdict == netpol.Allowed {
		return proceed(Step{}, InboundCapture, f)
	}
	if f.From == nil && n.isInternalGateway(f.At) {
		decision.Verdict, decision.DependsOn = netpol.Unknown, "how external clients reach the gateway, which has no "+
			"LoadBalancer or NodePort Service"
	}
	block := &Block{decision, BlockedByNetworkPolicy, from, describePeer(f.At, "the external host"), c.Port}
	if f.At == nil && c.To.Pod != nil {
		block.To = "the pods of Service " + c.To.Pod.Namespace + "/" + c.To.Pod.Name
	}
	step := Step{Object: decision.Policies[0], Block: block}
	if decision.Verdict == netpol.Unknown { // a later hop can still prove a failure
		block.Reason, step.doubt = NetworkPolicyUnknown, NetworkPolicyUnknown
		return proceed(step, InboundCapture, f)
	}
	return finish(step, block.Reason)
}

// inspect covers the destination. Network.egressDigest covers the source's own policies.
func (networkPolicyHop) inspect(n *Network, f *Flow, fp *Fingerprint) {
	to := n.destinationPeer(f)
	fp.add(n.policies().DestinationDigest(to))
	if n.policies() != nil && n.isInternalGateway(f.At) {
		fp.add(1)
	}
	for test := range n.policies().SourceTests(to.IngressPod()) {
		for _, verdict := range []netpol.Verdict{netpol.Allowed, netpol.Denied} {
			key := fmt.Sprint("NetworkPolicy ", verdict, test.Key, n.cluster)
			if n.fingerprints.conditions[key] == nil {
				matches := func(client *Pod) bool { return test.Verdict(client.peer()) == verdict }
				n.fingerprints.conditions[key] = &Condition{
					Key: key, Matches: matches, ByNamespace: test.ByNamespace,
					Namespaces: test.Namespaces, MatchesElsewhere: verdict == netpol.Denied,
				}
			}
			fp.addConditions(n.fingerprints.conditions[key])
		}
	}
	InboundCapture.inspect(n, f, fp)
}

// isInternalGateway reports whether a gateway may get its traffic from a pod, such as another ingress controller.
func (n *Network) isInternalGateway(pod *Pod) bool {
	return pod.IsGateway() && !slices.ContainsFunc(n.EntryPoints(pod), func(p EntryPoint) bool { return p.Exposure > ClusterOnly })
}

// subjectToPolicies is false if the connection stays in the pod, or if its real source, destination or port is not known here.
func (n *Network) subjectToPolicies(f *Flow) bool {
	switch {
	case f.fromSystemClient():
		return true
	case f.Destination.Addr().IsLoopback():
		return false
	case f.From != nil && f.From.Namespace == "":
		return n.anonymousIsUnlabeled && f.At != nil
	case f.From == nil:
		return f.Request.Source.External
	}
	return f.At != nil || f.Endpoint == nil || !f.From.view.OfCluster(f.Endpoint.Name)
}

// fromSystemClient reports whether a system client that has no pod opened the connection.
func (f *Flow) fromSystemClient() bool {
	return f.From != nil && f.From.Namespace == "" && f.Request.Source.System != ""
}

func (p *Pod) peer() netpol.Peer {
	return netpol.Peer{Pod: p.Pod, Address: p.Address, Partial: p.Placeholder()}
}

func sourcePeer(f *Flow) netpol.Peer {
	if f.From == nil {
		return netpol.Peer{Address: realAddress(f.Source.Addr())}
	}
	if f.From.Namespace == "" {
		return netpol.UnlabeledPod()
	}
	if f.At != nil && f.At.Cluster != f.From.Cluster { // selectors do not match across clusters, and the address can be translated
		return netpol.Peer{}
	}
	if _, account, assumed := strings.Cut(f.Request.Source.Principal, "/ns/"); assumed && !f.From.relays() {
		namespace, name, _ := strings.Cut(account, "/sa/")
		return netpol.AssumedPod(namespace, name, nil)
	}
	// A request to a Service stands for those to all replicas, so a pod's exemption from its own policies does not apply.
	if f.From == f.At {
		return netpol.Peer{Pod: new(*f.From.Pod), Address: f.From.Address}
	}
	return f.From.peer()
}

func (n *Network) destinationPeer(f *Flow) netpol.Peer {
	if f.At != nil {
		return f.At.peer()
	}
	address := f.NextHop().Addr()
	if peer, isAssumed := n.services().assumedPods[address]; isAssumed {
		return peer
	}
	return netpol.Peer{Address: realAddress(address)}
}

// realAddress returns the zero address for the placeholders of unknown hosts.
func realAddress(a netip.Addr) netip.Addr {
	if a == ExternalAddress || a == calls.Nowhere || a == calls.Caller {
		return netip.Addr{}
	}
	return a
}

func describePeer(pod *Pod, otherwise string) string {
	if pod == nil {
		return otherwise
	}
	return pod.Namespace + "/" + result.InCluster(pod.Workload(), pod.home.ReportedName())
}

// IgnoreNetworkPolicies makes traces assume that the cluster network allows every connection. Call it before the first trace.
func (n *Network) IgnoreNetworkPolicies() {
	for _, c := range n.clusters {
		c.policies = func() *netpol.Evaluator { return nil }
	}
}

// AssumeUnlabeledClients applies NetworkPolicies to the anonymous pod without a proxy, as a pod without labels.
// By default it is exempt, because it also stands for the pods that the policies admit. Call it before the first trace.
func (n *Network) AssumeUnlabeledClients() {
	for _, c := range n.clusters {
		c.anonymousIsUnlabeled = true
	}
}

// FilterNetworkPolicies limits traces to some namespaces and directions of the NetworkPolicies. Call it before the first trace.
func (n *Network) FilterNetworkPolicies(keep func(namespace string, egress bool) bool) {
	for _, c := range n.clusters {
		if policies := c.policies(); policies != nil {
			filtered := policies.Filter(keep)
			c.policies = func() *netpol.Evaluator { return filtered }
		}
	}
	for _, pod := range n.Pods() {
		pod.egress = nil
	}
}

// NetworkPolicies returns the policies that traces apply.
func (n *Network) NetworkPolicies() *netpol.Evaluator { return n.policies() }
