package placeholder

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	security "istio.io/api/security/v1beta1"
	corev1 "k8s.io/api/core/v1"
	k8snetworkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// guard is a policy that limits the clients of some pods. It has one of the two specs.
type guard struct {
	ref     result.Ref
	network *k8snetworkingv1.NetworkPolicySpec
	istio   *security.AuthorizationPolicy
}

func (g *guard) selects(pod map[string]string) bool {
	if g.istio != nil {
		selector := g.istio.GetSelector().GetMatchLabels()
		return len(selector) == 0 || snapshot.Selects(selector, pod)
	}
	selector, err := metav1.LabelSelectorAsSelector(&g.network.PodSelector)
	return err == nil && selector.Matches(labels.Set(pod))
}

func (g *guard) hasAddressRange() bool {
	return slices.ContainsFunc(g.network.Ingress, func(rule k8snetworkingv1.NetworkPolicyIngressRule) bool {
		return slices.ContainsFunc(rule.From, func(peer k8snetworkingv1.NetworkPolicyPeer) bool { return peer.IPBlock != nil })
	})
}

// hbonePort receives all connections to a pod in ambient mode.
const hbonePort = 15008

// admittedPeers returns the gateways that NetworkPolicies let connect to a port. An address range admits all, and the trace decides.
func (u universe) admittedPeers(guards []*guard, port int32) (r restriction) {
	mayBePort := func(p k8snetworkingv1.NetworkPolicyPort) bool {
		if p.Port == nil || p.Port.StrVal != "" || port == 0 {
			return true
		}
		return p.Port.IntVal == hbonePort || p.Port.IntVal <= port && port <= ptr.Deref(p.EndPort, p.Port.IntVal)
	}
	for _, g := range guards {
		r.sources = append(r.sources, g.ref)
		for _, rule := range g.network.Ingress {
			if len(rule.Ports) > 0 && !slices.ContainsFunc(rule.Ports, mayBePort) {
				continue
			}
			if len(rule.From) == 0 {
				r.admitted = append(r.admitted, anyGateway()...)
			}
			for _, peer := range rule.From {
				namespaces := u.selected(namespaceLabel, peer.NamespaceSelector)
				if peer.NamespaceSelector == nil && peer.IPBlock == nil {
					namespaces = identities{{inNamespace(g.ref.Namespace)}}
				}
				r.admitted = append(r.admitted, u.intersect(namespaces, u.selected(podLabel, peer.PodSelector))...)
			}
		}
	}
	return r
}

// selected returns the gateways whose pods or namespace match a selector, which can be nil.
func (u universe) selected(kind attributeKind, selector *metav1.LabelSelector) identities {
	set := anyGateway()
	if selector == nil {
		return set
	}
	requirements := slices.Clone(selector.MatchExpressions)
	for _, c := range withLabels(kind, selector.MatchLabels) {
		requirements = append(requirements,
			metav1.LabelSelectorRequirement{Key: c.label, Operator: metav1.LabelSelectorOpIn, Values: []string{c.pattern}})
	}
	for _, r := range requirements {
		var matching identities
		for _, value := range orDefault(r.Values, []string{"*"}) {
			matching = append(matching, withLabel(attribute{kind, r.Key}, value))
		}
		if r.Operator == metav1.LabelSelectorOpIn || r.Operator == metav1.LabelSelectorOpExists {
			set = u.intersect(set, matching)
		} else {
			set = u.without(set, matching.filter(mayMeanGateway))
		}
	}
	return set
}

// withLabel knows the labels that repeat a namespace's name: the one that Kubernetes sets, and the older convention "name".
func withLabel(a attribute, pattern string) identity {
	labeled := condition{attribute: a, pattern: pattern}
	switch a {
	case attribute{namespaceLabel, corev1.LabelMetadataName}:
		return identity{inNamespace(pattern)}
	case attribute{namespaceLabel, "name"}:
		return identity{labeled, inNamespace(pattern)}
	}
	return identity{labeled}
}

// anyRequest selects all ALLOW rules. No rule has it as its requestsOf.
const anyRequest = "*"

// requestsOf identifies the conditions of a rule other than its sources. It returns "" if there are none.
func requestsOf(rule *security.Rule) string {
	conditions := slices.DeleteFunc(slices.Clone(rule.GetWhen()), testsSource)
	if len(rule.GetTo())+len(conditions) == 0 {
		return ""
	}
	text, _ := json.Marshal([]any{rule.GetTo(), conditions}) // it was decoded from JSON
	return string(text)
}

// sourceKeys has the parser for each condition key that tests a client's identity.
var sourceKeys = map[string]func(string) identity{
	"source.principal": parsePrincipal, "source.serviceAccount": parseAccount, "source.namespace": parseNamespace,
}

func testsSource(c *security.Condition) bool { return sourceKeys[c.GetKey()] != nil }

func namesSources(rule *security.Rule) bool {
	return len(rule.GetFrom()) > 0 || slices.ContainsFunc(rule.GetWhen(), testsSource)
}

// authorized returns the gateways from which AuthorizationPolicies accept some requests to a port. See requestsOf.
func (u universe) authorized(guards []*guard, port int32, requests string) (r restriction) {
	var denied identities
	hasAllow := false
	for _, g := range guards {
		r.sources = append(r.sources, g.ref)
		action := g.istio.GetAction()
		hasAllow = hasAllow || action == security.AuthorizationPolicy_ALLOW
		for _, rule := range g.istio.GetRules() {
			own := requestsOf(rule)
			applies := own == "" || own == requests
			switch {
			case isForOtherPorts(rule, port):
			case action == security.AuthorizationPolicy_ALLOW && (applies || requests == anyRequest):
				r.admitted = append(r.admitted, u.sourcesOf(rule, false)...)
			case action == security.AuthorizationPolicy_DENY && applies:
				denied = append(denied, u.sourcesOf(rule, true).filter(mayMeanGateway)...)
			}
		}
	}
	if !hasAllow {
		r.admitted = anyGateway()
	}
	r.admitted = u.without(r.admitted, denied)
	return r
}

// mayMeanGateway is false if a rule shuts out some other client by name. Otherwise, no such rule could pass a check.
func mayMeanGateway(source identity) bool {
	return source.isNamedLikeGateway() || !source.mentions(func(pattern string) bool { return pattern != "*" })
}

func isForOtherPorts(rule *security.Rule, port int32) bool {
	mayMatch := func(to *security.Rule_To) bool {
		ports := to.GetOperation().GetPorts()
		return len(ports) == 0 || slices.Contains(ports, strconv.Itoa(int(port)))
	}
	return port != 0 && len(rule.GetTo()) > 0 && !slices.ContainsFunc(rule.GetTo(), mayMatch)
}

// sourcesOf returns the gateways that a rule can match. For a DENY rule, it omits the sources that also need an address or a token.
func (u universe) sourcesOf(rule *security.Rule, isDenial bool) (all identities) {
	limit := func(set identities, parse func(string) identity, included, excluded []string) identities {
		if len(included) > 0 {
			set = u.intersect(set, parseAll(included, parse))
		}
		exceptions := parseAll(excluded, parse)
		if !isDenial {
			exceptions = exceptions.filter(mayMeanGateway)
		}
		return u.without(set, exceptions)
	}
	if len(rule.GetFrom()) == 0 {
		all = anyGateway()
	}
	for _, from := range rule.GetFrom() {
		s := from.GetSource()
		others := slices.Concat(s.GetIpBlocks(), s.GetNotIpBlocks(), s.GetRemoteIpBlocks(), s.GetNotRemoteIpBlocks(),
			s.GetRequestPrincipals(), s.GetNotRequestPrincipals(), s.GetTrustDomains(), s.GetNotTrustDomains())
		if isDenial && len(others) > 0 {
			continue
		}
		set := limit(anyGateway(), parsePrincipal, s.GetPrincipals(), s.GetNotPrincipals())
		set = limit(set, parseAccount, s.GetServiceAccounts(), s.GetNotServiceAccounts())
		all = append(all, limit(set, parseNamespace, s.GetNamespaces(), s.GetNotNamespaces())...)
	}
	for _, c := range rule.GetWhen() {
		if testsSource(c) {
			all = limit(all, sourceKeys[c.GetKey()], c.GetValues(), c.GetNotValues())
		}
	}
	return all
}

func parseNamespace(name string) identity { return identity{inNamespace(name)} }

func parseAll(values []string, parse func(string) identity) (set identities) {
	for _, value := range values {
		set = append(set, parse(value))
	}
	return set
}

// parsePrincipal reads TRUST_DOMAIN/ns/NAMESPACE/sa/ACCOUNT, in which "*" can replace the start or the end.
// It ignores the trust domain, and returns no conditions for other text. The trace decides both.
func parsePrincipal(principal string) identity {
	_, path, hasNamespace := strings.Cut(principal, "/ns/")
	if !hasNamespace && !strings.HasPrefix(principal, "*") {
		return nil
	}
	if !hasNamespace {
		path = principal
	}
	namespace, account, hasAccount := strings.Cut(path, "/sa/")
	switch {
	case hasAccount:
		return identity{inNamespace(namespace), withAccount(account)}
	case hasNamespace:
		namespace, _, _ = strings.Cut(namespace, "/")
		return identity{inNamespace(namespace)}
	}
	return identity{withAccount(path[strings.LastIndex(path, "/")+1:])}
}

// parseAccount reads NAMESPACE/ACCOUNT or ACCOUNT. The trace checks the namespace of the short form.
func parseAccount(name string) identity {
	if namespace, account, isQualified := strings.Cut(name, "/"); isQualified {
		return identity{inNamespace(namespace), withAccount(account)}
	}
	return identity{withAccount(name)}
}
