package dataplane

import (
	"slices"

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
		return rule.listener.Scheme == edge.InternetFacing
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

func (s *Service) hasPublicAddress(port int) bool {
	if s.Exposure() != LoadBalancer || s.Port(port) == nil {
		return false
	}
	return len(s.Spec.ExternalIPs) > 0 || s.Listener(s.Port(port)).Scheme == edge.InternetFacing
}
