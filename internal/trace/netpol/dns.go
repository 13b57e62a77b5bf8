package netpol

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// AssumedPod returns a peer for a pod that is not in the input, given the labels that it is known to have.
func AssumedPod(namespace, name string, known map[string]string) Peer {
	return Peer{Partial: true, Pod: &snapshot.Pod{Meta: snapshot.Meta{Namespace: namespace, Name: name, Labels: known}, Assumed: true}}
}

// dnsServers are the usual places of cluster DNS: CoreDNS, OpenShift's DNS operator, and a node-local or external resolver.
var dnsServers = []Connection{
	{To: AssumedPod("kube-system", "kube-dns", nil), Port: 53},
	{To: AssumedPod("openshift-dns", "dns-default", nil), Port: 5353},
	{Port: 53},
}

// EvaluateDNS returns Denied if a pod's egress policies block every usual DNS server, and Allowed otherwise.
func (e *Evaluator) EvaluateDNS(from Peer) (d Decision) {
	if e == nil {
		return Decision{Verdict: Allowed}
	}
	for _, c := range dnsServers {
		c.From, c.Protocol = from, corev1.ProtocolUDP
		if d = e.decide(e.egress, from, c.To, &c); d.Verdict != Denied {
			return Decision{Verdict: Allowed}
		}
	}
	d.Egress = true
	return d
}
