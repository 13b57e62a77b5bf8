// Package netpol evaluates Kubernetes NetworkPolicies (networking.k8s.io/v1) for single connections.
//
// The result is Unknown if it depends on facts that the input lacks, such as the address of a
// synthesized pod or the labels of a namespace that has no manifest.
package netpol

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/labelindex"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Verdict is the result of evaluating a connection, or of matching one rule.
type Verdict int8

// Verdicts are ordered so that min is a logical AND and max is a logical OR.
const (
	Denied Verdict = iota
	Unknown
	Allowed
)

// Peer is one end of a connection.
type Peer struct {
	Pod     *snapshot.Pod // nil: a host outside the cluster
	Address netip.Addr    // invalid: unknown; ignored for a synthesized pod
	// Partial is true if Pod stands for a pod that the input lacks, and may have more labels and ports.
	Partial bool
	// UnknownIngress is true if whatever deploys the pod can also deploy policies that allow connections to it.
	UnknownIngress bool
	// UnknownPort is true if the input does not show the number of the Service's target port.
	UnknownPort bool
}

// IngressPod returns the pod whose ingress policies are evaluated, or nil.
func (p Peer) IngressPod() *snapshot.Pod {
	if p.UnknownIngress {
		return nil
	}
	return p.Pod
}

// unnamedNamespace is not a valid name, so no selector names it.
const unnamedNamespace = "(any)"

// UnlabeledPod returns a pod without labels, in a namespace without labels. Only rules that are open to any pod admit it.
func UnlabeledPod() Peer {
	return Peer{Pod: &snapshot.Pod{Meta: snapshot.Meta{Namespace: unnamedNamespace}, Assumed: true}}
}

// Connection is a connection after Service address translation.
type Connection struct {
	From, To Peer
	Port     int
	Protocol corev1.Protocol // empty: TCP
}

// Decision is a verdict with its reason. The other fields are empty if the connection is allowed.
type Decision struct {
	Verdict    Verdict
	Egress     bool         // the source's policies decided; otherwise the destination's did
	Policies   []result.Ref // all policies that isolate the pod in this direction
	DependsOn  string       // the missing fact, as a noun phrase, if the verdict is Unknown
	Allowances []Allowance  // what might allow the egress, if the verdict is Unknown and the destination is an assumed Service
}

// Evaluator holds the policies of one cluster. It is safe for concurrent use. A nil Evaluator allows everything.
type Evaluator struct {
	ingress, egress map[string]policyIndex // by namespace
	namespaces      map[string]namespace
	cniPolicies     map[string]result.Ref // an unevaluated policy for each namespace; "" is the whole cluster
	namespaceDigest uint64
}

type policyIndex = labelindex.Index[*policy]

// policy is one direction of a NetworkPolicy.
type policy struct {
	ref      result.Ref
	selector labels.Selector
	digest   uint64
	rules    []rule
}

type namespace struct {
	labels labels.Set
	known  bool // false: only the name label is known
}

// New indexes the NetworkPolicies of s. It returns nil if there are none, or if some may be missing:
// policies are additive, so a subset could block a connection that the complete set allows.
func New(s *snapshot.Snapshot) *Evaluator {
	if len(s.NetworkPolicies) == 0 || s.NetworkPoliciesUnread {
		return nil
	}
	e := &Evaluator{
		ingress: map[string]policyIndex{}, egress: map[string]policyIndex{},
		namespaces: map[string]namespace{}, cniPolicies: map[string]result.Ref{},
	}
	for i := range s.Namespaces {
		n := &s.Namespaces[i]
		known := !n.Implied && n.Annotations[snapshot.AssumedAnnotation] != "true"
		e.namespaces[n.Name] = namespace{labels.Merge(n.Labels, labels.Set{corev1.LabelMetadataName: n.Name}), known}
		e.namespaceDigest = digest(e.namespaceDigest, e.namespaces[n.Name].labels.String(), known)
	}
	e.namespaces[unnamedNamespace] = namespace{labels.Set{corev1.LabelMetadataName: unnamedNamespace}, true}
	for i := range s.NetworkPolicies {
		e.add(&s.NetworkPolicies[i])
	}
	for _, gap := range s.Gaps {
		if isPolicy, _ := snapshot.CNIPolicyKind(gap.Object.Kind); isPolicy {
			e.cniPolicies[gap.Object.Namespace] = gap.Object
		}
	}
	return e
}

func (e *Evaluator) add(np *snapshot.NetworkPolicy) {
	if np.Spec == nil {
		return
	}
	encoded, _ := np.Spec.Marshal() // the generated code sorts maps, and has no error for this type
	in := policy{ref: np.Ref(), selector: compileSelector(&np.Spec.PodSelector), digest: digest(0, np.Namespace, string(encoded))}
	out := in
	for _, r := range np.Spec.Ingress {
		in.rules = append(in.rules, compileRule(np.Namespace, r.From, r.Ports))
	}
	for _, r := range np.Spec.Egress {
		out.rules = append(out.rules, compileRule(np.Namespace, r.To, r.Ports))
	}
	if slices.Contains(np.Spec.PolicyTypes, networkingv1.PolicyTypeIngress) {
		e.ingress[np.Namespace] = e.ingress[np.Namespace].With(&in, np.Spec.PodSelector.MatchLabels)
	}
	if slices.Contains(np.Spec.PolicyTypes, networkingv1.PolicyTypeEgress) {
		e.egress[np.Namespace] = e.egress[np.Namespace].With(&out, np.Spec.PodSelector.MatchLabels)
	}
}

// Filter returns an Evaluator with only some namespaces and directions of the policies.
func (e *Evaluator) Filter(keep func(namespace string, egress bool) bool) *Evaluator {
	if e == nil {
		return nil
	}
	out := *e
	out.ingress, out.egress = maps.Clone(e.ingress), maps.Clone(e.egress)
	maps.DeleteFunc(out.ingress, func(namespace string, _ policyIndex) bool { return !keep(namespace, false) })
	maps.DeleteFunc(out.egress, func(namespace string, _ policyIndex) bool { return !keep(namespace, true) })
	return &out
}

// Evaluate decides whether the source may open the connection and the destination may accept it.
func (e *Evaluator) Evaluate(c Connection) Decision {
	if e == nil || c.From.Pod != nil && c.From.Pod == c.To.Pod { // a pod can always reach itself
		return Decision{Verdict: Allowed}
	}
	c.Protocol = cmp.Or(c.Protocol, corev1.ProtocolTCP)
	egress := e.decide(e.egress, c.From, c.To, &c)
	ingress := Decision{Verdict: Allowed}
	if !c.To.UnknownIngress {
		ingress = e.decide(e.ingress, c.To, c.From, &c)
	}
	if egress.Verdict != Allowed && egress.Verdict <= ingress.Verdict {
		egress.Egress = true
		return egress
	}
	return ingress
}

// selecting returns the policies that isolate a pod. Network plugins treat a hostNetwork pod as its node.
func selecting(policies map[string]policyIndex, pod *snapshot.Pod) (out []*policy) {
	if pod == nil || pod.HostNetwork {
		return nil
	}
	for _, p := range policies[pod.Namespace].Candidates(labels.Set(pod.Labels).Get) {
		if p.selector.Matches(labels.Set(pod.Labels)) {
			out = append(out, p)
		}
	}
	return out
}

// distance is lowest for the policy in which a rule for a connection belongs: one with a pod selector, then one for the port.
// A policy that only allows DNS comes last.
func (p *policy) distance(c *Connection) (distance int) {
	hasRule := func(matches func(rule) bool) bool { return slices.ContainsFunc(p.rules, matches) }
	isNotDNS := func(port networkingv1.NetworkPolicyPort) bool {
		return port.Port == nil || port.Port.IntValue() != dnsPort
	}
	if len(p.rules) > 0 && !hasRule(func(r rule) bool { return matchPorts(r.ports, c).verdict != Denied }) {
		distance = 1
		if !hasRule(func(r rule) bool { return slices.ContainsFunc(r.ports, isNotDNS) }) {
			distance = 4
		}
	}
	if p.selector.Empty() {
		distance += 2
	}
	return distance
}

func (e *Evaluator) decide(policies map[string]policyIndex, local, remote Peer, c *Connection) Decision {
	var d Decision
	selected := selecting(policies, local.Pod)
	for _, p := range selected {
		for _, r := range p.rules {
			switch m := e.matchPeers(r.peers, remote).and(matchPorts(r.ports, c)); m.verdict {
			case Allowed:
				return Decision{Verdict: Allowed}
			case Unknown:
				d.Verdict, d.DependsOn = Unknown, m.dependsOn
				if remote.UnknownIngress {
					d.Allowances = append(d.Allowances, e.allowances(&r, c)...)
				}
			case Denied:
			}
		}
	}
	if len(selected) == 0 {
		return Decision{Verdict: Allowed}
	}
	slices.SortStableFunc(selected, func(a, b *policy) int { return a.distance(c) - b.distance(c) })
	for _, p := range selected {
		d.Policies = append(d.Policies, p.ref)
	}
	if other := e.cniPolicy(local.Pod); !other.IsZero() {
		d.Verdict, d.DependsOn = Unknown, other.Kind+" "+other.Name+", which is not evaluated"
	} else if local.Partial && slices.ContainsFunc(policies[local.Pod.Namespace].Items, func(p *policy) bool {
		return matchLabels(p.selector, local.Pod.Labels, false) == Unknown // it may also select the pod
	}) {
		d.Verdict, d.DependsOn = Unknown, missingPod(local.Pod)
	}
	return d
}

// cniPolicy returns a policy of another API that could allow more connections for the pod.
func (e *Evaluator) cniPolicy(pod *snapshot.Pod) result.Ref {
	return cmp.Or(e.cniPolicies[pod.Namespace], e.cniPolicies[""])
}

// UnreadNote explains to users why NetworkPolicies are not evaluated.
const UnreadNote = "NetworkPolicies are not evaluated. Either mesh-audit could not list them in the cluster, " +
	"or the snapshot was created by an older version of mesh-audit that did not save them."

// Opening returns a policy with an ingress rule for a TCP port of a pod, from any source. It is zero if there is none.
func (e *Evaluator) Opening(pod *snapshot.Pod, port int) result.Ref {
	if e == nil {
		return result.Ref{}
	}
	c := &Connection{To: Peer{Pod: pod}, Port: port, Protocol: corev1.ProtocolTCP}
	for _, p := range selecting(e.ingress, pod) {
		if slices.ContainsFunc(p.rules, func(r rule) bool { return matchPorts(r.ports, c).verdict == Allowed }) {
			return p.ref
		}
	}
	return result.Ref{}
}

// ListedPorts returns the single TCP port numbers in the ingress rules of the policies that select a pod by its labels.
func (e *Evaluator) ListedPorts(pod *snapshot.Pod) (ports []int) {
	if e == nil {
		return nil
	}
	for _, p := range selecting(e.ingress, pod) {
		for _, r := range p.rules {
			for _, entry := range r.ports {
				isTCP := entry.Protocol == nil || *entry.Protocol == corev1.ProtocolTCP
				isNumber := entry.Port != nil && entry.Port.IntVal > 0 && entry.EndPort == nil
				if isTCP && isNumber && !p.selector.Empty() {
					ports = append(ports, int(entry.Port.IntVal))
				}
			}
		}
	}
	return ports
}

// AdmitsOtherPods reports whether an ingress rule opens a TCP port of a pod to another namespace, or to pods with certain labels.
func (e *Evaluator) AdmitsOtherPods(pod *snapshot.Pod, port int) bool {
	c := &Connection{To: Peer{Pod: pod}, Port: port, Protocol: corev1.ProtocolTCP}
	selectsOthers := func(s peerSelector) bool {
		return s.pods != nil && (!s.pods.Empty() || s.namespaces.String() != corev1.LabelMetadataName+"="+pod.Namespace)
	}
	for _, p := range selecting(e.ingress, pod) {
		for _, r := range p.rules {
			if matchPorts(r.ports, c).verdict == Allowed && slices.ContainsFunc(r.peers, selectsOthers) {
				return true
			}
		}
	}
	return false
}

// AbsentClient returns a policy that opens a TCP port of a pod to selected pods, although it admits none of the other known pods.
// It is zero if there is no such policy, or if any policy admits one of them.
func (e *Evaluator) AbsentClient(pod *snapshot.Pod, port int, known []snapshot.Pod) result.Ref {
	if e == nil {
		return result.Ref{}
	}
	var opening result.Ref
	c := &Connection{To: Peer{Pod: pod}, Port: port, Protocol: corev1.ProtocolTCP}
	for _, p := range selecting(e.ingress, pod) {
		for _, r := range p.rules {
			if matchPorts(r.ports, c).verdict != Allowed {
				continue
			}
			for i := range known {
				isReplica := known[i].Namespace == pod.Namespace && known[i].Owner == pod.Owner
				if !isReplica && e.matchPeers(r.peers, Peer{Pod: &known[i]}).verdict == Allowed {
					return result.Ref{}
				}
			}
			selectsOthers := func(s peerSelector) bool { return s.pods != nil && e.matchPeer(&s, c.To).verdict != Allowed }
			if slices.ContainsFunc(r.peers, selectsOthers) {
				opening = p.ref
			}
		}
	}
	return opening
}
