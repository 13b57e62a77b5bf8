package dataplane

import (
	"slices"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/edge"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// IsPublic reports whether clients on the internet can send the requests for a host or wildcard to a port of an entry's Service.
// An internal load balancer is not public. A node port is, unless it serves Ingresses. The entry must be in the Network's cluster.
func (n *Network) IsPublic(entry Entry, port int, host string) bool {
	svc := n.Service(entry.Namespace, entry.Service)
	if svc == nil || svc.Port(port) == nil {
		return false
	}
	hasIngress := false
	for _, rule := range n.IngressRules() {
		if rule.service != svc || !rule.FrontsGateway {
			continue
		}
		hasIngress = true
		if overlaps := hostname.Within(host, rule.Host) || hostname.Within(rule.Host, host); overlaps && n.IsPublicRule(rule) {
			return true
		}
	}
	return svc.hasPublicAddress(port) || svc.Exposure() == NodePort && !hasIngress
}

// IsPublicRule is false if an Ingress has an internal load balancer, or if its controller has only such load balancers.
func (n *Network) IsPublicRule(rule *IngressRule) bool {
	if rule.IsBalancer() || rule.Pod == nil {
		scheme := rule.listener.Scheme
		return scheme == edge.InternetFacing || scheme == edge.InternalByDefault && n.mightInheritPublicScheme(rule)
	}
	isInternal := false
	for _, svc := range n.services().byNamespace[rule.Pod.Namespace] {
		if svc.Exposure() != LoadBalancer || len(svc.Spec.Selector) == 0 || !snapshot.Selects(svc.Spec.Selector, rule.Pod.Labels) {
			continue
		}
		if slices.ContainsFunc([]int{80, 443}, svc.hasPublicAddress) {
			return true
		}
		isInternal = true
	}
	return !isInternal || rule.Pod.IsGateway() // the gateway only stands for a controller that the input lacks
}

// mightInheritPublicScheme reports whether an ALB's scheme can come from the parameters of the IngressClass, which are not read,
// or from another Ingress of the group, which need not be in the input.
func (n *Network) mightInheritPublicScheme(rule *IngressRule) bool {
	key := snapshot.Key{Kind: "IngressClass", Name: rule.ClassName}
	if class := snapshot.Find(n.Mesh.Snapshot.In(n.cluster).Routing, key); class != nil {
		if spec, ok := class.Spec.(*networkingv1.IngressClassSpec); ok && spec.Parameters != nil {
			return true
		}
	}
	group, _, _ := edge.RuleOrder(rule.settings())
	makesGroupInternal := func(other *IngressRule) bool {
		otherGroup, _, _ := edge.RuleOrder(other.settings())
		return otherGroup == group && other.listener.Scheme == edge.Internal
	}
	return group != "" && !slices.ContainsFunc(n.IngressRules(), makesGroupInternal)
}

func (s *Service) hasPublicAddress(port int) bool {
	if s.Exposure() != LoadBalancer || s.Port(port) == nil {
		return false
	}
	return len(s.Spec.ExternalIPs) > 0 || s.Listener(s.Port(port)).Scheme == edge.InternetFacing
}
