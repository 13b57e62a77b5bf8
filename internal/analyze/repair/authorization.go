package repair

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

type authorizationPolicy = snapshot.Config[*security.AuthorizationPolicy]

const removesAccess = "the change itself removes this access"

func principalOf(p *dataplane.Pod) string { return strings.TrimPrefix(p.Identity(), "spiffe://") }

// accountOf returns a pod's service account as NAMESPACE/NAME.
func accountOf(p *dataplane.Pod) string { return p.Namespace + "/" + path.Base(p.Identity()) }

// allowClient admits the identity of a denied client. It never weakens a DENY policy or a PeerAuthentication.
func (at *site) allowClient() []step {
	l, isKnown := at.link()
	server := at.end.Last().Proxy
	if !isKnown || !l.from.HasProxy() || server.Kind != mesh.SidecarProxy {
		return nil
	}
	for _, rule := range at.end.Last().Branch.Denial() {
		policy, _ := cause.PolicyOf(server.View, rule.Rule)
		if policy != nil && policy.Spec.GetAction() != security.AuthorizationPolicy_ALLOW {
			return at.refuse("a " + policy.Spec.GetAction().String() + " policy matches the requests")
		}
	}
	var enforced []*authorizationPolicy
	for _, policy := range server.View.Policies.AuthorizationPolicies {
		if !policy.IsDryRun() && cause.Selects(policy, server) {
			enforced = append(enforced, policy)
		}
	}
	policies := slices.DeleteFunc(slices.Clone(enforced), func(p *authorizationPolicy) bool {
		return p.Spec.GetAction() != security.AuthorizationPolicy_ALLOW
	})
	old, worked := at.earlierLink()
	hasIdentity := func(p *dataplane.Pod) bool { return p.Identity() == l.from.Identity() }
	switch {
	case worked && old.port != l.port:
		return at.followPolicyPort(policies, l, old.port)
	case worked && hasIdentity(old.from):
		return at.refuse(removesAccess)
	case len(policies) == 0 || hasRuleFor(policies, l):
		return nil
	case path.Base(l.from.Identity()) == "default":
		return at.refuse(nameOf(l.from) + " uses the default service account, so a rule would also admit other workloads")
	case !at.onlyVersionsOf(l.from, hasIdentity):
		return at.refuse(nameOf(l.from) + " shares its service account, so a rule would also admit other workloads")
	case worked:
		return at.followRename(enforced, l, old.from)
	case excludes(policies, l):
		return at.refuse("a rule excludes " + nameOf(l.from) + " by name")
	}
	return at.addClient(policies, l)
}

// excludes reports whether a rule for the port lists the client's identity or namespace as an exception.
func excludes(policies []*authorizationPolicy, l link) bool {
	return hasSource(policies, l, func(s *security.Source) bool {
		return cause.MatchesAny(s.GetNotPrincipals(), principalOf(l.from)) || cause.MatchesAny(s.GetNotNamespaces(), l.from.Namespace) ||
			slices.Contains(s.GetNotServiceAccounts(), accountOf(l.from))
	})
}

// hasRuleFor reports whether a rule for the port names the client, or admits any client that has a token.
func hasRuleFor(policies []*authorizationPolicy, l link) bool {
	return hasSource(policies, l, func(s *security.Source) bool {
		needsOnlyToken := len(s.GetRequestPrincipals()) > 0 && proto.Equal(s, &security.Source{RequestPrincipals: s.RequestPrincipals})
		return needsOnlyToken || slices.Contains(s.GetPrincipals(), principalOf(l.from)) ||
			slices.Contains(s.GetServiceAccounts(), accountOf(l.from))
	})
}

// hasSource reports whether a rule for the port has a source that passes a test.
func hasSource(policies []*authorizationPolicy, l link, passes func(*security.Source) bool) bool {
	matches := func(from *security.Rule_From) bool { return passes(from.GetSource()) }
	return slices.ContainsFunc(policies, func(p *authorizationPolicy) bool {
		return slices.ContainsFunc(p.Spec.GetRules(), func(rule *security.Rule) bool {
			return slices.ContainsFunc(rule.GetFrom(), matches) && ruleLike(rule, l) != nil
		})
	})
}

// addClient returns a step for each set of conditions that other clients must satisfy, the most restricted first.
func (at *site) addClient(policies []*authorizationPolicy, l link) (steps []step) {
	own := slices.DeleteFunc(slices.Clone(policies), func(p *authorizationPolicy) bool {
		return p.Namespace != l.to.Namespace || !at.selectsOnly(p.Spec.GetSelector().GetMatchLabels(), l.to)
	})
	rules := rulesLike(own, l)
	isUniform := len(rules) == 1
	if len(rules) == 0 {
		rules = rulesLike(policies, l)
	}
	bare := ruleLike(nil, l)
	rules = slices.DeleteFunc(rules, func(rule *security.Rule) bool { return proto.Equal(rule, bare) }) // such as an administrator's
	if len(rules) == 0 {
		rules = []*security.Rule{bare}
	}
	editable := slices.IndexFunc(own, func(p *authorizationPolicy) bool { return at.files.canEdit(p.Ref()) })
	selector := at.selectorFor(l.to)
	if editable < 0 && selector == nil {
		return at.refuse("no label selects only " + nameOf(l.to))
	}
	for _, rule := range rules {
		s := at.opening(l)
		s.isUntraced = isUniform && !proto.Equal(rule, bare)
		if editable >= 0 {
			s.fixes = []result.Fix{{Object: own[editable].Ref(), Field: "spec.rules", YAML: listOf(rule)}}
		} else {
			s.fixes = []result.Fix{newPolicy(slices.Concat(own, policies)[0], l.to.Namespace, l.name(), selector, rule)}
		}
		steps = append(steps, s)
	}
	at.refuse("it is not clear which of the existing rules suits " + nameOf(l.from)) // unless a step succeeds
	return steps
}

func newPolicy(neighbor *authorizationPolicy, namespace, name string, selector map[string]string, rules ...*security.Rule) result.Fix {
	spec := []string{"rules:", listOf(rules...)}
	if len(selector) > 0 {
		spec = slices.Insert(spec, 0, "selector: "+flow(fields{"matchLabels": selector}))
	}
	object := result.Ref{Kind: "AuthorizationPolicy", Namespace: namespace, Name: name, Source: neighbor.Source}
	return newResource("security.istio.io/v1", object, spec...)
}

// rulesLike returns the distinct results of ruleLike for the rules that restrict clients, the most restricted first.
func rulesLike(policies []*authorizationPolicy, l link) (rules []*security.Rule) {
	for _, policy := range policies {
		for _, existing := range policy.Spec.GetRules() {
			rule := ruleLike(existing, l)
			isPublic := len(existing.GetFrom())+len(existing.GetWhen()) == 0
			if rule != nil && !isPublic && !slices.ContainsFunc(rules, func(r *security.Rule) bool { return proto.Equal(r, rule) }) {
				rules = append(rules, rule)
			}
		}
	}
	slices.SortStableFunc(rules, func(a, b *security.Rule) int {
		conditionsA, valuesA := countConditions(a)
		conditionsB, valuesB := countConditions(b)
		return cmp.Or(conditionsB-conditionsA, valuesA-valuesB)
	})
	return rules
}

// countConditions returns the number of a rule's distinct conditions, and of the values that they list.
func countConditions(rule *security.Rule) (conditions, values int) {
	scalars := scalarsOf(rule)
	for _, list := range scalars {
		values += len(list)
	}
	return len(scalars), values
}

// ruleLike returns a rule for one identity and port, with the other conditions of an existing rule, which can be nil.
// It returns nil if that rule is for other ports.
func ruleLike(existing *security.Rule, l link) *security.Rule {
	like, port := cmp.Or(existing.GetFrom()...).GetSource(), strconv.Itoa(l.port)
	rule := &security.Rule{When: existing.GetWhen(), From: []*security.Rule_From{{Source: &security.Source{
		Principals:        []string{principalOf(l.from)},
		RequestPrincipals: like.GetRequestPrincipals(), NotRequestPrincipals: like.GetNotRequestPrincipals(),
		RemoteIpBlocks: like.GetRemoteIpBlocks(), NotRemoteIpBlocks: like.GetNotRemoteIpBlocks(),
	}}}}
	operations := existing.GetTo()
	if len(operations) == 0 {
		operations = []*security.Rule_To{{Operation: &security.Operation{}}}
	}
	for _, to := range operations {
		o := proto.CloneOf(to.GetOperation())
		if o != nil && (len(o.Ports) == 0 || slices.Contains(o.Ports, port)) && !slices.Contains(o.NotPorts, port) {
			o.Ports, o.NotPorts = []string{port}, nil
			rule.To = append(rule.To, &security.Rule_To{Operation: o})
		}
	}
	if len(rule.To) == 0 {
		return nil
	}
	return rule
}

// followRename gives a client's new identity the rules that name its old one. The old one stays, for the pods that still have it.
// That includes DENY and CUSTOM rules, without which the new identity would have more access than the old one.
func (at *site) followRename(policies []*authorizationPolicy, l link, old *dataplane.Pod) []step {
	s := step{note: fmt.Sprintf("It gives service account %s the access of %s. After the rollout, remove the old name if no workload uses it.",
		accountOf(l.from), accountOf(old))}
	for _, policy := range policies {
		var edits []result.Fix
		var copies []*security.Rule
		for i, rule := range policy.Spec.GetRules() {
			for j, from := range rule.GetFrom() {
				field, name, source := renamedIn(from.GetSource(), policy.Namespace, old, l.from)
				if source == nil {
					continue
				}
				field = fmt.Sprintf("spec.rules[%d].from[%d].source.%s", i, j, field)
				edits = append(edits, result.Fix{Object: policy.Ref(), Field: field, YAML: "- " + flow(name)})
				copies = append(copies, &security.Rule{From: []*security.Rule_From{{Source: source}}, To: rule.GetTo(), When: rule.GetWhen()})
			}
		}
		isAllow := policy.Spec.GetAction() == security.AuthorizationPolicy_ALLOW
		if len(edits) > 0 && isAllow && !at.files.canEdit(policy.Ref()) {
			name := policy.Name + "-" + path.Base(l.from.Identity())
			edits = []result.Fix{newPolicy(policy, policy.Namespace, name, policy.Spec.GetSelector().GetMatchLabels(), copies...)}
		}
		s.fixes = append(s.fixes, edits...)
	}
	if len(s.fixes) == 0 {
		return nil
	}
	return []step{s}
}

// renamedIn finds the field in which a source names an old identity. It also returns the new name, and a source with only that name.
func renamedIn(source *security.Source, namespace string, old, renamed *dataplane.Pod) (field, name string, only *security.Source) {
	only = proto.CloneOf(source)
	isOldAccount := func(name string) bool { return name == accountOf(old) || namespace+"/"+name == accountOf(old) }
	switch {
	case slices.Contains(source.GetPrincipals(), principalOf(old)):
		only.Principals = []string{principalOf(renamed)}
		return "principals", principalOf(renamed), only
	case slices.ContainsFunc(source.GetServiceAccounts(), isOldAccount):
		only.ServiceAccounts = []string{accountOf(renamed)}
		return "serviceAccounts", accountOf(renamed), only
	}
	return "", "", nil
}

// followPolicyPort adds a server's new target port to the rules that list its old one, in the policies that select only that server.
func (at *site) followPolicyPort(policies []*authorizationPolicy, l link, old int) []step {
	s := movedPort(l, old)
	for _, policy := range policies {
		if !at.selectsOnly(policy.Spec.GetSelector().GetMatchLabels(), l.to) {
			continue
		}
		for i, rule := range policy.Spec.GetRules() {
			for j, to := range rule.GetTo() {
				ports := to.GetOperation().GetPorts()
				if slices.Contains(ports, strconv.Itoa(old)) && !slices.Contains(ports, strconv.Itoa(l.port)) {
					field := fmt.Sprintf("spec.rules[%d].to[%d].operation.ports", i, j)
					s.fixes = append(s.fixes, result.Fix{Object: policy.Ref(), Field: field, YAML: "- " + flow(strconv.Itoa(l.port))})
				}
			}
		}
	}
	return []step{s}
}

func movedPort(l link, old int) step {
	return step{note: fmt.Sprintf("It lets the clients of port %d of %s reach port %d.", old, nameOf(l.to), l.port)}
}
