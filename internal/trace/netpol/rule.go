package netpol

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// rule is an ingress or egress rule. An empty list matches everything.
type rule struct {
	key   string // identifies peers
	peers []peerSelector
	ports []networkingv1.NetworkPolicyPort

	namespaces []string // see SourceTest.Namespaces
}

// peerSelector has either an address block or both selectors.
type peerSelector struct {
	namespaces, pods labels.Selector
	block            netip.Prefix
	except           []netip.Prefix
}

func (s *peerSelector) key() string { return fmt.Sprintln(s.namespaces, s.pods, s.block, s.except) }

type match struct {
	verdict   Verdict
	dependsOn string
}

func matchIf(matches bool) match {
	if matches {
		return match{verdict: Allowed}
	}
	return match{}
}

func (m match) and(other match) match {
	if other.verdict < m.verdict {
		return other
	}
	return m
}

func (m match) or(other match) match {
	if other.verdict > m.verdict {
		return other
	}
	return m
}

// compileSelector treats an absent selector as matching everything. The loader rejects invalid selectors and ranges.
func compileSelector(s *metav1.LabelSelector) labels.Selector {
	selector, err := metav1.LabelSelectorAsSelector(cmp.Or(s, &metav1.LabelSelector{}))
	if err != nil {
		return labels.Nothing()
	}
	return selector
}

func compileRule(namespace string, peers []networkingv1.NetworkPolicyPeer, ports []networkingv1.NetworkPolicyPort) rule {
	r := rule{ports: ports}
	sameNamespace := &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: namespace}}
	for _, peer := range peers {
		var s peerSelector
		if peer.IPBlock == nil {
			s.namespaces, s.pods = compileSelector(cmp.Or(peer.NamespaceSelector, sameNamespace)), compileSelector(peer.PodSelector)
		} else {
			s.block, _ = netip.ParsePrefix(peer.IPBlock.CIDR)
			for _, text := range peer.IPBlock.Except {
				except, _ := netip.ParsePrefix(text)
				s.except = append(s.except, except)
			}
		}
		r.peers = append(r.peers, s)
		r.key += s.key()
	}
	r.namespaces = namedNamespaces(r.peers)
	return r
}

// namedNamespaces returns nil unless every peer is limited to namespaces with certain names.
func namedNamespaces(peers []peerSelector) (names []string) {
	requiresName := func(r labels.Requirement) bool {
		return r.Key() == corev1.LabelMetadataName && (r.Operator() == selection.Equals || r.Operator() == selection.In)
	}
	for _, peer := range peers {
		if peer.namespaces == nil {
			return nil
		}
		requirements, _ := peer.namespaces.Requirements()
		i := slices.IndexFunc(requirements, requiresName)
		if i < 0 {
			return nil
		}
		names = append(names, requirements[i].ValuesUnsorted()...)
	}
	return names
}

func (e *Evaluator) matchPeers(selectors []peerSelector, peer Peer) match {
	m := matchIf(len(selectors) == 0)
	for i := range selectors {
		m = m.or(e.matchPeer(&selectors[i], peer))
	}
	return m
}

func (e *Evaluator) matchPeer(s *peerSelector, peer Peer) match {
	if s.pods == nil {
		return s.matchAddress(peer)
	}
	pod := peer.Pod
	if pod == nil {
		return match{}
	}
	ns, found := e.namespaces[pod.Namespace]
	if !found {
		ns.labels = labels.Set{corev1.LabelMetadataName: pod.Namespace}
	}
	inNamespace, isPod := matchLabels(s.namespaces, ns.labels, ns.known), matchLabels(s.pods, pod.Labels, !peer.Partial)
	switch {
	case inNamespace == Denied || isPod == Denied:
		return match{}
	case inNamespace == Unknown:
		return match{Unknown, "the labels of namespace " + pod.Namespace + ", which is not in the input"}
	case isPod == Unknown:
		return match{Unknown, missingPod(pod)}
	case pod.HostNetwork:
		return match{Unknown, "how the network plugin treats hostNetwork pods"}
	}
	return match{verdict: Allowed}
}

func missingPod(pod *snapshot.Pod) string {
	return "the pods of " + pod.Namespace + "/" + pod.Name + ", which are not in the input"
}

// matchLabels matches a selector against a label set that may be incomplete.
func matchLabels(s labels.Selector, have labels.Set, complete bool) Verdict {
	requirements, selectable := s.Requirements()
	v := matchIf(selectable).verdict
	for i := range requirements {
		if r := &requirements[i]; !complete && !have.Has(r.Key()) {
			v = min(v, Unknown)
		} else if !r.Matches(have) {
			return Denied
		}
	}
	return v
}

// The source addresses of the kubelet's probes in ambient mode (Istio cni/pkg/nodeagent, HOST_PROBE_SNAT_IP).
var (
	AmbientProbes   = netip.MustParsePrefix("169.254.7.127/32")
	AmbientProbesV6 = netip.MustParsePrefix("fd16:9254:7127:1337:ffff:ffff:ffff:ffff/128")
)

// internalRanges are not routed on the internet (RFC 1918, 6598, 3927 and 4193).
var internalRanges = []netip.Prefix{
	netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("172.16.0.0/12"), netip.MustParsePrefix("192.168.0.0/16"),
	netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("169.254.0.0/16"), netip.MustParsePrefix("fc00::/7"),
}

// matchAddress matches an ipBlock. If the address is unknown, it assumes that an external host has a public address, and that
// a pod has an internal address which no policy lists individually.
func (s *peerSelector) matchAddress(peer Peer) match {
	if a := peer.Address; a.IsValid() && (peer.Pod == nil || !peer.Pod.Assumed) {
		return matchIf(s.block.Contains(a) && !slices.ContainsFunc(s.except, func(p netip.Prefix) bool { return p.Contains(a) }))
	}
	if s.block == AmbientProbes || s.block == AmbientProbesV6 { // no other host can use these addresses
		return match{}
	}
	if peer.Pod == nil {
		public := func(p netip.Prefix) bool {
			return !slices.ContainsFunc(internalRanges, func(r netip.Prefix) bool { return r.Bits() <= p.Bits() && r.Overlaps(p) })
		}
		if s.block.Bits() == 0 && !slices.ContainsFunc(s.except, public) {
			return match{verdict: Allowed}
		}
		return match{Unknown, "the IP address of the host outside the cluster"}
	}
	mayContainPods := func(p netip.Prefix) bool {
		return !p.IsSingleIP() && !p.Addr().IsLinkLocalUnicast() && slices.ContainsFunc(internalRanges, p.Overlaps)
	}
	switch {
	case s.block.Bits() == 0 && !slices.ContainsFunc(s.except, mayContainPods):
		return match{verdict: Allowed}
	case !mayContainPods(s.block) && !peer.Pod.HostNetwork:
		return match{}
	}
	return match{Unknown, "pod IP addresses, which are not in the input"}
}

// dnsPort is open in nearly every egress policy, and is not the target port of an application.
const dnsPort = 53

func matchPorts(ports []networkingv1.NetworkPolicyPort, c *Connection) match {
	m := matchIf(len(ports) == 0)
	for _, p := range ports {
		switch {
		case ptr.Deref(p.Protocol, corev1.ProtocolTCP) != c.Protocol:
		case p.Port == nil:
			return match{verdict: Allowed}
		case p.Port.Type == intstr.Int:
			m = m.or(matchIf(c.Port >= p.Port.IntValue() && c.Port <= int(ptr.Deref(p.EndPort, p.Port.IntVal))))
			if c.To.UnknownPort && p.Port.IntValue() != dnsPort {
				m = m.or(match{Unknown, "the target port of Service " + c.To.Pod.Namespace + "/" + c.To.Pod.Name + ", which is not in the input"})
			}
		case c.To.Partial:
			m = m.or(match{Unknown, missingPod(c.To.Pod)})
		case c.To.Pod != nil:
			m = m.or(matchIf(slices.ContainsFunc(c.To.Pod.Ports, func(declared snapshot.ContainerPort) bool {
				return declared.Name == p.Port.StrVal && declared.Port == c.Port && cmp.Or(declared.Protocol, "TCP") == string(c.Protocol)
			})))
		}
	}
	return m
}

// PeerTest returns a test for the peers of a rule in a namespace. It is also true if the result is unknown.
func (e *Evaluator) PeerTest(namespace string, peers []networkingv1.NetworkPolicyPeer) func(Peer) bool {
	compiled := compileRule(namespace, peers, nil)
	return func(peer Peer) bool { return e.matchPeers(compiled.peers, peer).verdict != Denied }
}

// IncludesPort reports whether the ports of a rule include a TCP port of a pod.
func IncludesPort(ports []networkingv1.NetworkPolicyPort, pod *snapshot.Pod, port int) bool {
	return matchPorts(ports, &Connection{To: Peer{Pod: pod}, Port: port, Protocol: corev1.ProtocolTCP}).verdict == Allowed
}

// Isolating returns the policies that isolate a pod in one direction.
func (e *Evaluator) Isolating(pod *snapshot.Pod, direction networkingv1.PolicyType) (policies []result.Ref) {
	all := e.ingress
	if direction == networkingv1.PolicyTypeEgress {
		all = e.egress
	}
	for _, p := range selecting(all, pod) {
		policies = append(policies, p.ref)
	}
	return policies
}
