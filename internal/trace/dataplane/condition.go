package dataplane

import (
	"hash/maphash"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Condition is a test that a hop applies to the client, such as a principal in a policy.
type Condition struct {
	Key     string // equal for equal tests within one mesh
	Matches func(client *Pod) bool
	// Principals are examples of identities that a policy names. If Exact is set, no other matches.
	Principals []string
	Exact      bool
	// ByNamespace reports that Matches depends only on the namespace, and on whether the pod uses the host network.
	ByNamespace bool
	// If Namespaces is not nil, Matches returns MatchesElsewhere for the pods of all other namespaces.
	Namespaces       []string
	MatchesElsewhere bool
}

func (n *Network) peerCondition(peer *calls.PeerMatcher) *Condition {
	condition := n.fingerprints.conditions[peer.Key]
	if condition == nil {
		condition = &Condition{Key: peer.Key, Principals: peer.Examples, Exact: peer.Exact, Matches: func(client *Pod) bool {
			return peer.Matches(client.Identity(), client.Address)
		}}
		n.fingerprints.conditions[peer.Key] = condition
	}
	return condition
}

// isWorkload matches the pods of the same workload as pod.
func isWorkload(pod *Pod) *Condition {
	matches := func(client *Pod) bool {
		return client.Namespace == pod.Namespace && client.Workload() == pod.Workload()
	}
	return &Condition{Key: "workload " + pod.Namespace + "/" + pod.Workload(), Matches: matches, Namespaces: []string{pod.Namespace}}
}

// controllerLabels differ between the replicas or revisions of a workload.
var controllerLabels = map[string]bool{
	"pod-template-hash": true, "controller-revision-hash": true, "pod-template-generation": true,
	"statefulset.kubernetes.io/pod-name": true, "apps.kubernetes.io/pod-index": true,
}

// Attributes returns a digest of what conditions can test, other than the pod's address.
func (p *Pod) Attributes() uint64 {
	if p.attributes == 0 {
		p.attributes = maphash.Comparable(seed, [2]string{p.view.Identity(p.Namespace, p.ServiceAccount), p.Workload()})
		for name, value := range p.Labels {
			if !controllerLabels[name] {
				p.attributes += maphash.Comparable(seed, [2]string{name, value})
			}
		}
	}
	return p.attributes
}

// Profile is equal for the clients in one mesh that have the same fingerprint for every destination.
type Profile struct {
	Namespace string
	Envoy     *calls.Proxy // the outbound configuration; nil without a proxy
	Settings  Settings
}

// Settings is the part of a profile that decides how a pod resolves fully qualified names, and
// which of its connections are captured.
type Settings struct {
	view                 *mesh.View
	cluster, capture     string
	ipv4, ipv6           bool
	dnsProxy, allocation bool
	ambient              ambientSettings
	egress               uint64
}

// Profile returns the profile of a client.
func (n *Network) Profile(pod *Pod) Profile {
	proxy := pod.proxy
	if proxy == nil { // most replicas never need the placeholder again
		proxy = new(pod.plainProxy())
	}
	profile := Profile{Namespace: pod.Namespace, Settings: Settings{
		view: pod.view, cluster: proxy.Cluster, ipv4: proxy.IPv4, ipv6: proxy.IPv6, ambient: n.ambientSettings(pod),
		dnsProxy: proxy.AnswersDNS(), allocation: proxy.UsesAutoAllocated(), egress: n.egressDigest(pod),
	}}
	profile.Settings.capture, _ = CaptureSettings(proxy)
	if pod.HasProxy() {
		profile.Envoy = n.Envoy(pod, calls.Outbound)
	}
	return profile
}

// SharedConfig is equal for clients whose outbound configurations differ only in the overrides of their
// route configurations. It is 0 for a pod without a sidecar.
func (n *Network) SharedConfig(pod *Pod) uint64 {
	return n.outboundDigest(pod, (*calls.Proxy).SharedIdentity)
}

// Skeleton is equal for clients whose outbound configurations differ only in the virtual hosts for
// specific domains. It is 0 for a pod without a sidecar. Unlike SharedConfig, it reads the whole configuration.
func (n *Network) Skeleton(pod *Pod) uint64 { return n.outboundDigest(pod, n.Analyzer.Skeleton) }

// OutboundFaults is equal for sidecars that reject the same resources, and lack the clusters of the same callouts.
func (n *Network) OutboundFaults(pod *Pod) uint64 {
	return n.outboundDigest(pod, func(*calls.Proxy) uint64 {
		var fp Fingerprint
		for _, c := range n.blockedCallouts(pod) {
			fp.addText(c.Cluster)
		}
		return fp.Digest
	})
}

// outboundDigest adds the rejected resources to a digest of a pod's outbound configuration.
func (n *Network) outboundDigest(pod *Pod, digest func(*calls.Proxy) uint64) uint64 {
	if !pod.HasProxy() {
		return 0
	}
	config := n.Envoy(pod, calls.Outbound)
	fp := Fingerprint{Digest: digest(config)}
	for _, rejected := range n.rejectionsAt(pod, config) {
		fp.addText(rejected.Resource())
	}
	return fp.Digest
}
