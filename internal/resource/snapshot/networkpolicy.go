package snapshot

import (
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// NetworkPolicy is a Kubernetes NetworkPolicy with the API server's defaults applied.
type NetworkPolicy = Config[*networkingv1.NetworkPolicySpec]

// addNetworkPolicy applies defaults so that a manifest equals its stored form
// (Kubernetes pkg/apis/networking/v1/defaults.go).
func (b *Builder) addNetworkPolicy(o *networkingv1.NetworkPolicy, src result.Source) {
	spec := o.Spec.DeepCopy()
	if len(spec.PolicyTypes) == 0 {
		spec.PolicyTypes = []networkingv1.PolicyType{networkingv1.PolicyTypeIngress}
		if len(spec.Egress) > 0 {
			spec.PolicyTypes = append(spec.PolicyTypes, networkingv1.PolicyTypeEgress)
		}
	}
	for _, rule := range spec.Ingress {
		defaultToTCP(rule.Ports)
	}
	for _, rule := range spec.Egress {
		defaultToTCP(rule.Ports)
	}
	b.snap.NetworkPolicies = append(b.snap.NetworkPolicies, NetworkPolicy{Meta: b.metaOf("NetworkPolicy", &o.ObjectMeta, src), Spec: spec})
}

func defaultToTCP(ports []networkingv1.NetworkPolicyPort) {
	for i := range ports {
		if ports[i].Protocol == nil {
			ports[i].Protocol = new(corev1.ProtocolTCP)
		}
	}
}

// NetworkPoliciesUnread records that the cluster's NetworkPolicies could not be listed.
func (b *Builder) NetworkPoliciesUnread() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.snap.NetworkPoliciesUnread = true
}

// CNIPolicyKind reports whether kind, written as Kind.group, is a network policy API other than NetworkPolicy,
// and whether it is cluster-scoped. Objects of these kinds are not evaluated. Each is recorded as a gap.
func CNIPolicyKind(kind string) (isPolicy, clusterScoped bool) {
	switch kind {
	case "CiliumNetworkPolicy.cilium.io", "NetworkPolicy.projectcalico.org", "NetworkPolicy.crd.projectcalico.org",
		"NetworkPolicy.crd.antrea.io", "EgressFirewall.k8s.ovn.org", "FQDNNetworkPolicy.networking.gke.io":
		return true, false
	case "CiliumClusterwideNetworkPolicy.cilium.io", "GlobalNetworkPolicy.projectcalico.org", "GlobalNetworkPolicy.crd.projectcalico.org",
		"ClusterNetworkPolicy.crd.antrea.io", "AdminNetworkPolicy.policy.networking.k8s.io",
		"BaselineAdminNetworkPolicy.policy.networking.k8s.io", "ClusterNetworkPolicy.policy.networking.k8s.io":
		return true, true
	}
	return false, false
}
