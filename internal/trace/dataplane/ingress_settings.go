package dataplane

import (
	"fmt"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/internal/resource/edge"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// settings includes the annotations that older snapshots lack. Traces must not depend on them.
func (rule *IngressRule) settings() edge.Port {
	return edge.Port{Class: rule.Class, Ingress: labels.Merge(rule.Ingress.Annotations, rule.Ingress.ProviderAnnotations)}
}

func (rule *IngressRule) isLiteral() bool {
	return rule.exact || rule.pathType == networkingv1.PathTypePrefix
}

// PathProblem describes why the controller might not match the rule's path as traces assume, or returns "".
func (rule *IngressRule) PathProblem() string {
	if problem := edge.PathProblem(rule.settings(), rule.written, rule.isLiteral()); problem != "" {
		return "the path " + rule.written + " " + problem
	}
	return ""
}

// ListenPorts returns the ports on which the rule accepts requests.
func (rule *IngressRule) ListenPorts() []string { return edge.ListenPorts(rule.settings(), rule.tls) }

// Service returns the rule's backend, or nil.
func (rule *IngressRule) Service() *Service { return rule.service }

// Target identifies where the rule sends requests, whether it refers to the port by name or by number.
func (rule *IngressRule) Target() string {
	if rule.port == nil {
		return fmt.Sprint(rule.Backend, " ", rule.Status)
	}
	return fmt.Sprint(rule.Object.Namespace, "/", rule.Backend, ":", rule.port.Port)
}

// ClaimsHostOf reports whether the rule is in another Ingress of the same class, and covers the host of other.
// A rule without a host counts only if the same controller or load balancer receives the requests of both.
func (rule *IngressRule) ClaimsHostOf(other *IngressRule) bool {
	if rule.Ingress.Key() == other.Ingress.Key() || rule.ClassName != other.ClassName || !hostname.Within(other.Host, rule.Host) {
		return false
	}
	if rule.Host != "*" || !rule.IsBalancer() {
		return true
	}
	group, _, _ := edge.RuleOrder(rule.settings())
	otherGroup, _, _ := edge.RuleOrder(other.settings())
	return group != "" && group == otherGroup
}

// FirstMatch returns the rule that serves a request whose most specific rule is matched, which can be nil.
// The two differ only for a load balancer that uses the first matching rule.
func (n *Network) FirstMatch(matched *IngressRule, r *Request) *IngressRule {
	if matched == nil {
		return nil
	}
	group, _, usesFirstMatch := edge.RuleOrder(matched.settings())
	if !usesFirstMatch {
		return matched
	}
	var first *IngressRule
	for _, rule := range n.IngressRules() {
		applies := rule == matched || !rule.Conditional && rule.Field != "spec.defaultBackend" && rule.Matches(r.Host, r.Path)
		if !applies {
			continue
		}
		ownGroup, _, _ := edge.RuleOrder(rule.settings())
		sharesBalancer := rule.Ingress == matched.Ingress || group != "" && ownGroup == group
		if sharesBalancer && (first == nil || rule.overtakes(first)) {
			first = rule
		}
	}
	if first.Ingress == matched.Ingress && first.Host+first.written == matched.Host+matched.written { // the targets of one action
		return matched
	}
	return first
}

// overtakes reports whether a load balancer sorts a rule before one that is listed earlier. Ingresses are listed by name.
// It follows pkg/ingress/model_build_listener_rules.go in aws-load-balancer-controller.
func (rule *IngressRule) overtakes(earlier *IngressRule) bool {
	if rule.Ingress != earlier.Ingress {
		_, own, _ := edge.RuleOrder(rule.settings())
		_, other, _ := edge.RuleOrder(earlier.settings())
		return own < other
	}
	if rule.Host != earlier.Host || earlier.exact || !rule.isLiteral() {
		return false
	}
	return rule.exact || !earlier.isLiteral() || len(rule.written) > len(earlier.written)
}
