package load

import (
	"cmp"
	"fmt"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var networkPolicy = groupKind{Group: "networking.k8s.io", Kind: "NetworkPolicy"}

func isCNIPolicy(gk groupKind) bool {
	isPolicy, _ := snapshot.CNIPolicyKind(gk.String())
	return isPolicy
}

func cniPolicyGap(gk groupKind, ref result.Ref, defaultNamespace string) result.Gap {
	ref.Kind, ref.Namespace = gk.String(), cmp.Or(ref.Namespace, defaultNamespace)
	if _, clusterScoped := snapshot.CNIPolicyKind(ref.Kind); clusterScoped {
		ref.Namespace = ""
	}
	return result.Gap{
		Kind: result.Unmodelled, Object: ref, Beside: true,
		Text: "mesh-audit does not evaluate this kind of network policy, so the results omit any connections that the policy allows or blocks",
	}
}

// validateNetworkPolicy applies the API server's checks (Kubernetes pkg/apis/networking/validation).
func validateNetworkPolicy(s *networkingv1.NetworkPolicySpec) *problem {
	first := validatePolicySelector(&s.PodSelector, "spec.podSelector")
	for i, t := range s.PolicyTypes {
		if t != networkingv1.PolicyTypeIngress && t != networkingv1.PolicyTypeEgress {
			return problemf(0, "spec.policyTypes[%d] must be Ingress or Egress, not %q", i, t)
		}
	}
	check := func(field, peersKey string, peers []networkingv1.NetworkPolicyPeer, ports []networkingv1.NetworkPolicyPort) {
		for i, peer := range peers {
			first = cmp.Or(first, validatePolicyPeer(peer, fmt.Sprintf("%s.%s[%d]", field, peersKey, i)))
		}
		for i, port := range ports {
			first = cmp.Or(first, validatePolicyPort(port, fmt.Sprintf("%s.ports[%d]", field, i)))
		}
	}
	for i, rule := range s.Ingress {
		check(fmt.Sprintf("spec.ingress[%d]", i), "from", rule.From, rule.Ports)
	}
	for i, rule := range s.Egress {
		check(fmt.Sprintf("spec.egress[%d]", i), "to", rule.To, rule.Ports)
	}
	return first
}

func validatePolicySelector(s *metav1.LabelSelector, field string) *problem {
	if _, err := metav1.LabelSelectorAsSelector(s); err != nil {
		return problemf(0, "%s: %s", field, err)
	}
	return nil
}

func validatePolicyPeer(peer networkingv1.NetworkPolicyPeer, field string) *problem {
	if hasSelector := peer.PodSelector != nil || peer.NamespaceSelector != nil; hasSelector == (peer.IPBlock != nil) {
		return problemf(0, "%s must have either an ipBlock or selectors (podSelector, namespaceSelector)", field)
	}
	if peer.IPBlock == nil {
		return cmp.Or(validatePolicySelector(peer.PodSelector, field+".podSelector"),
			validatePolicySelector(peer.NamespaceSelector, field+".namespaceSelector"))
	}
	block, err := netip.ParsePrefix(peer.IPBlock.CIDR)
	if err != nil {
		return problemf(0, "%s.ipBlock.cidr %q is not a CIDR range such as 10.0.0.0/8", field, peer.IPBlock.CIDR)
	}
	for i, text := range peer.IPBlock.Except {
		if except, err := netip.ParsePrefix(text); err != nil || !block.Contains(except.Addr()) || except.Bits() <= block.Bits() {
			return problemf(0, "%s.ipBlock.except[%d] %q must be a smaller range within %s", field, i, text, block)
		}
	}
	return nil
}

func validatePolicyPort(p networkingv1.NetworkPolicyPort, field string) *problem {
	numeric := p.Port != nil && p.Port.Type == intstr.Int
	switch {
	case p.Protocol != nil && *p.Protocol != corev1.ProtocolTCP && *p.Protocol != corev1.ProtocolUDP && *p.Protocol != corev1.ProtocolSCTP:
		return problemf(0, "%s.protocol must be TCP, UDP or SCTP, not %q", field, *p.Protocol)
	case numeric && len(validation.IsValidPortNum(p.Port.IntValue())) > 0:
		return problemf(0, "%s.port must be between 1 and 65535", field)
	case p.Port != nil && !numeric && len(validation.IsValidPortName(p.Port.StrVal)) > 0:
		return problemf(0, "%s.port %q is not a valid port name; write port numbers without quotes", field, p.Port.StrVal)
	case p.EndPort != nil && (!numeric || *p.EndPort < p.Port.IntVal || *p.EndPort > 65535):
		return problemf(0, "%s.endPort requires a numeric port, and must be between that port and 65535", field)
	}
	return nil
}
