package coverage

import (
	"slices"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkRemoteIdentities reports the AuthorizationPolicies that can newly deny a global Service's clients in other clusters,
// although they allow every local client. Behind a waypoint, the pods see only the waypoint's identity, and the waypoint of
// the client's cluster checks the client (AMC-13). A client that an ALLOW policy stops listing is traced.
func (c *Comparison) checkRemoteIdentities(old *mesh.Service, before, after *mesh.View) {
	now := sameService(after, old)
	servers := podsOf(c.Base, old)
	if len(servers) == 0 || after.ServiceWaypoint(now).Waypoint != nil {
		return
	}
	was, is := policiesOfPods(before, servers), policiesOfPods(after, podsOf(c.Head, now))
	wasOpen := !slices.ContainsFunc(was, isAllow) || slices.ContainsFunc(was, allowsEveryClient)
	closes := wasOpen && !slices.ContainsFunc(is, allowsEveryClient)
	var denied []*security.Rule
	for _, policy := range was {
		if isDeny(policy) {
			denied = append(denied, policy.Spec.GetRules()...)
		}
	}
	deniesNewClient := func(rule *security.Rule) bool {
		return !includesRules(denied, []*security.Rule{rule}) && matchesOtherClients(rule, c.Head.Pods())
	}
	for _, policy := range is {
		rules := policy.Spec.GetRules()
		listsClients := closes && isAllow(policy) && slices.ContainsFunc(rules, selectsClients)
		if listsClients || isDeny(policy) && slices.ContainsFunc(rules, deniesNewClient) {
			c.gaps.Block("global-service-policy", policy.Ref(),
				effect.Problem("this policy may deny a global Service's clients in clusters that are not in the input").Next(addClusters))
		}
	}
}

// policiesOfPods returns the enforced policies that apply to any of the pods.
func policiesOfPods(view *mesh.View, pods []*dataplane.Pod) (out []*authorizationPolicy) {
	scoper := scope.NewScoper(view, scope.NewRecorder())
	for _, policy := range view.Policies.AuthorizationPolicies {
		applies := func(pod *dataplane.Pod) bool { return scoper.Applies(policy.Spec, policy.Namespace, pod.Proxy()) }
		if !policy.IsDryRun() && slices.ContainsFunc(pods, applies) {
			out = append(out, policy)
		}
	}
	return out
}

// allowsEveryClient reports whether a policy allows all requests of every identity in the mesh.
func allowsEveryClient(policy *authorizationPolicy) bool {
	isUnlimited := func(rule *security.Rule) bool {
		return !selectsClients(rule) && len(rule.GetTo())+len(rule.GetWhen()) == 0
	}
	return isAllow(policy) && slices.ContainsFunc(policy.Spec.GetRules(), isUnlimited)
}

// ruleIdentities are the values by which a rule matches a client's mesh identity.
type ruleIdentities struct {
	principals, namespaces, accounts []string
	hasExclusions                    bool
}

func identitiesOf(rule *security.Rule) (ids ruleIdentities) {
	for _, from := range rule.GetFrom() {
		s := from.GetSource()
		ids.principals = append(ids.principals, s.GetPrincipals()...)
		ids.namespaces = append(ids.namespaces, s.GetNamespaces()...)
		ids.accounts = append(ids.accounts, s.GetServiceAccounts()...)
		ids.exclude(slices.Concat(s.GetNotPrincipals(), s.GetNotNamespaces(), s.GetNotServiceAccounts()))
	}
	lists := map[string]*[]string{
		"source.principal": &ids.principals, "source.namespace": &ids.namespaces, "source.serviceAccount": &ids.accounts,
	}
	for _, condition := range rule.GetWhen() {
		if list := lists[condition.GetKey()]; list != nil {
			*list = append(*list, condition.GetValues()...)
			ids.exclude(condition.GetNotValues())
		}
	}
	return ids
}

// exclude records the values of a negative match. Excluding "*" matches only plaintext, which no other cluster sends.
func (ids *ruleIdentities) exclude(values []string) {
	ids.hasExclusions = ids.hasExclusions || len(values) > 0 && !slices.Contains(values, "*")
}

// selectsClients reports whether a rule matches only some identities.
func selectsClients(rule *security.Rule) bool {
	ids := identitiesOf(rule)
	isOpen := func(values []string) bool { return len(values) == 0 || slices.Contains(values, "*") }
	return ids.hasExclusions || !isOpen(ids.principals) || !isOpen(ids.namespaces) || !isOpen(ids.accounts)
}

// matchesOtherClients reports whether a rule can match a client that none of the pods represents.
func matchesOtherClients(rule *security.Rule, pods []*dataplane.Pod) bool {
	ids := identitiesOf(rule)
	local := map[string]bool{"*": true}
	for _, pod := range pods {
		if pod.InMesh() {
			local[strings.TrimPrefix(pod.Identity(), "spiffe://")] = true
			local[pod.Namespace] = true
			local[pod.Namespace+"/"+pod.ServiceAccount] = true
		}
	}
	isAbsent := func(value string) bool { return !local[value] }
	return ids.hasExclusions || slices.ContainsFunc(slices.Concat(ids.principals, ids.namespaces, ids.accounts), isAbsent)
}
