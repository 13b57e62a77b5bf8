package cause

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// rbacRule matches the names that istiod gives to the rules of an AuthorizationPolicy.
var rbacRule = regexp.MustCompile(`ns\[(.*?)\]-policy\[(.*?)\]-rule\[(\d+)\]`)

// PolicyOf returns the AuthorizationPolicy and the rule index behind an Envoy RBAC rule name, or nil.
func PolicyOf(view *mesh.View, rule string) (*snapshot.Config[*security.AuthorizationPolicy], int) {
	parts := rbacRule.FindStringSubmatch(rule)
	if parts == nil || view.Policies == nil {
		return nil, 0
	}
	index, _ := strconv.Atoi(parts[3])
	for _, policy := range view.Policies.AuthorizationPolicies {
		if policy.Namespace == parts[1] && policy.Name == parts[2] {
			return policy, index
		}
	}
	return nil, 0
}

// CustomProviders returns the providers of the CUSTOM policies that select a proxy, sorted.
func CustomProviders(p *mesh.Proxy) (names []string) {
	for _, policy := range p.View.Policies.AuthorizationPolicies {
		if policy.Spec.GetAction() == security.AuthorizationPolicy_CUSTOM && Selects(policy, p) {
			names = append(names, policy.Spec.GetProvider().GetName())
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Denied explains an RBAC denial. It returns the DENY rule that matched, or the closest rule of each ALLOW policy,
// the destination's own policy first, and those of a shared proxy's other hosts last.
// It also returns the request attributes that decided those rules.
func (f *Finder) Denied(p *mesh.Proxy, b *calls.Branch) (out []result.Cause, decisive []calls.RequestAttribute) {
	rules := b.Denial()
	distance := func(r calls.RuleResult) int { return cmp.Or(len(r.Attributes), math.MaxInt) }
	misses := func(r calls.RuleResult, keys ...string) int {
		return min(1, 1+slices.IndexFunc(r.Attributes, func(a calls.RequestAttribute) bool { return slices.Contains(keys, a.Key) }))
	}
	var hostKeys []string // a sidecar serves one application, whatever hosts its rules name
	if p.Kind != mesh.SidecarProxy {
		hostKeys = []string{"request.host", "request.headers[host]", "request.headers[:authority]", "connection.sni"}
	}
	slices.SortStableFunc(rules, func(a, b calls.RuleResult) int {
		return cmp.Or(misses(a, hostKeys...)-misses(b, hostKeys...), misses(a, "destination.port")-misses(b, "destination.port"),
			cmp.Compare(distance(a), distance(b)))
	})
	named := map[result.Ref]bool{}
	var ofOtherHosts []result.Cause
	for _, r := range rules {
		policy, index := PolicyOf(p.View, r.Rule)
		if policy == nil || named[policy.Ref()] || index >= len(policy.Spec.GetRules()) {
			continue
		}
		if policy.Spec.GetAction() == security.AuthorizationPolicy_CUSTOM {
			return f.unusableProvider(p, policy), nil
		}
		named[policy.Ref()], decisive = true, append(decisive, r.Attributes...)
		c := ruleCause(policy.Ref(), index, func(maxValues int) string {
			return ruleText(policy.Spec.GetAction(), describeConditions(policy.Spec.GetRules()[index], r.Attributes, maxValues), b)
		})
		if policy.Spec.GetAction() == security.AuthorizationPolicy_DENY {
			return []result.Cause{c}, decisive
		}
		if misses(r, hostKeys...) > 0 {
			ofOtherHosts = append(ofOtherHosts, c)
		} else {
			out = append(out, c)
		}
	}
	var svc *mesh.Service // a waypoint names its filter chains like clusters
	if chain := b.At(calls.Chain); chain != nil && p.Kind == mesh.WaypointProxy {
		svc = f.Service(p, envoy.ParseClusterName(chain.Name).Host)
	}
	for _, policy := range p.View.Policies.AuthorizationPolicies {
		allows := !policy.IsDryRun() && policy.Spec.GetAction() == security.AuthorizationPolicy_ALLOW
		if !allows || named[policy.Ref()] || !SelectsFor(policy, p, svc) {
			continue
		}
		c := result.Cause{Object: policy.Ref(), Field: "spec.rules", Text: "no rule of this ALLOW policy matches"}
		if len(policy.Spec.GetRules()) == 0 {
			c.Word = result.CauseNoRules
			c.Text = "this policy has no rules, so it denies all traffic that no other policy allows"
		} else if b.Outcome.Status == 0 {
			c.Text += ", because rules with HTTP conditions are skipped on TCP ports"
		}
		out = append(out, c)
	}
	if len(out) == 0 && len(ofOtherHosts) == 1 { // one policy lists all hosts
		return ownFirst(p, ofOtherHosts), decisive
	}
	return append(ownFirst(p, out), ofOtherHosts...), decisive
}

// ownFirst sorts the causes of a denial by the number of proxies that their policies select, and marks the destination's own policy.
// A rule in a wider policy would also open other workloads.
func ownFirst(p *mesh.Proxy, causes []result.Cause) []result.Cause {
	breadth := map[result.Ref]int{}
	for _, policy := range p.View.Policies.AuthorizationPolicies {
		if !slices.ContainsFunc(causes, func(c result.Cause) bool { return c.Object == policy.Ref() }) {
			continue
		}
		selector := policy.Spec.GetSelector().GetMatchLabels()
		hasTarget := len(selector)+len(policy.Spec.GetTargetRefs()) > 0 || policy.Spec.GetTargetRef() != nil
		if !hasTarget || policy.Namespace != p.Namespace {
			breadth[policy.Ref()] = math.MaxInt
			continue
		}
		for _, other := range p.View.Proxies {
			if other.Namespace == p.Namespace && len(selector) > 0 && snapshot.Selects(selector, other.Pod.Labels) {
				breadth[policy.Ref()]++
			}
		}
	}
	slices.SortStableFunc(causes, func(a, b result.Cause) int { return cmp.Compare(breadth[a.Object], breadth[b.Object]) })
	if len(causes) > 0 && breadth[causes[0].Object] < math.MaxInt {
		causes[0].Word = cmp.Or(causes[0].Word, result.CauseOwnPolicy)
	}
	return causes
}

// ruleCause blames a rule of a policy. The description counts the rule's values if there are more than maxValues.
func ruleCause(policy result.Ref, index int, describe func(maxValues int) string) result.Cause {
	const summarizedValues = 8
	c := result.Cause{Object: policy, Field: fmt.Sprintf("spec.rules[%d]", index), Text: describe(math.MaxInt)}
	if summary := describe(summarizedValues); summary != c.Text {
		c.Summary = summary
	}
	return c
}

func ruleText(action security.AuthorizationPolicy_Action, conditions string, b *calls.Branch) string {
	if action != security.AuthorizationPolicy_DENY {
		return "this ALLOW rule does not match" + conditions
	}
	text := "this DENY rule matches" + cmp.Or(conditions, " all traffic")
	if b.Outcome.Status == 0 {
		text += ". HTTP conditions are ignored on TCP ports"
	}
	return text
}

func (f *Finder) unusableProvider(p *mesh.Proxy, policy *snapshot.Config[*security.AuthorizationPolicy]) (out []result.Cause) {
	if providers := CustomProviders(p); len(providers) > 1 && !p.View.Flags.MultipleCustomAuthzProviders {
		text := "the workload has more than one CUSTOM provider (" + strings.Join(providers, ", ") + "), so matching requests are denied"
		for _, other := range p.View.Policies.AuthorizationPolicies {
			if other.Spec.GetAction() == security.AuthorizationPolicy_CUSTOM && Selects(other, p) {
				out = append(out, result.Cause{Object: other.Ref(), Field: "spec.provider", Text: text})
			}
		}
		return out
	}
	name := policy.Spec.GetProvider().GetName()
	return []result.Cause{
		{Object: policy.Ref(), Field: "spec.provider", Text: "provider " + name + " is unavailable, so matching requests are denied"},
		f.providerSetting(p.View, "the mesh config must define "+name+" as an external authorization provider, and the provider's service must "+
			"exist"),
	}
}

// noIssuer is an attribute of every request without a JWT.
var noIssuer = calls.RequestAttribute{Key: "request.auth.claims[iss]"}

// describeConditions compares each attribute's actual value with the rule's conditions on it.
// It only counts the values of those conditions if there are more than maxValues.
func describeConditions(rule *security.Rule, attributes []calls.RequestAttribute, maxValues int) string {
	var parts []string
	for _, a := range attributes {
		text := a.Key + " is absent"
		if strings.HasPrefix(a.Key, "request.auth.claims[") && slices.Contains(attributes, noIssuer) {
			if a != noIssuer {
				continue
			}
			text = "the request has no verified JWT"
		} else if a.Value != "" {
			text = fmt.Sprintf("%s is %q", a.Key, credential.MaskAttribute(a.Key, strings.TrimPrefix(a.Value, "spiffe://")))
		}
		if conditions, values := conditionsOn(rule, a.Key); values > maxValues {
			text += fmt.Sprintf(" (rule lists %d values)", values)
		} else if values > 0 {
			text += " (rule has " + strings.Join(conditions, ", ") + ")"
		}
		parts = append(parts, text)
	}
	if len(parts) == 0 {
		return ""
	}
	return " because " + strings.Join(parts, ", and ")
}

// conditionAliases lists the other keys of "when" conditions that test a request attribute.
var conditionAliases = map[string][]string{
	"source.principal":         {"source.namespace", "source.serviceAccount"},
	"request.auth.claims[iss]": {"request.auth.principal"},
	"request.auth.claims[sub]": {"request.auth.principal"},
	"request.auth.claims[aud]": {"request.auth.audiences"},
	"request.auth.claims[azp]": {"request.auth.presenter"},
}

func testsAttribute(rule *security.Rule, key string) bool {
	_, values := conditionsOn(rule, key)
	return values > 0
}

// conditionsOn returns the fields of a rule that test a request attribute, as they are written, and the number of their values.
func conditionsOn(rule *security.Rule, key string) (out []string, count int) {
	add := func(tested, field string, values, notValues []string) {
		if !strings.EqualFold(tested, key) && !slices.Contains(conditionAliases[key], tested) {
			return
		}
		count += len(values) + len(notValues)
		if len(values) > 0 {
			out = append(out, field+": ["+strings.Join(values, ", ")+"]")
		}
		if len(notValues) > 0 {
			out = append(out, "not"+strings.ToUpper(field[:1])+field[1:]+": ["+strings.Join(notValues, ", ")+"]")
		}
	}
	for _, from := range rule.GetFrom() {
		s := from.GetSource()
		add("source.principal", "principals", s.GetPrincipals(), s.GetNotPrincipals())
		add("source.principal", "namespaces", s.GetNamespaces(), s.GetNotNamespaces())
		add("source.principal", "serviceAccounts", s.GetServiceAccounts(), s.GetNotServiceAccounts())
		add("request.auth.principal", "requestPrincipals", s.GetRequestPrincipals(), s.GetNotRequestPrincipals())
		add("source.ip", "ipBlocks", s.GetIpBlocks(), s.GetNotIpBlocks())
		add("remote.ip", "remoteIpBlocks", s.GetRemoteIpBlocks(), s.GetNotRemoteIpBlocks())
	}
	for _, to := range rule.GetTo() {
		o := to.GetOperation()
		add("request.host", "hosts", o.GetHosts(), o.GetNotHosts())
		add("request.method", "methods", o.GetMethods(), o.GetNotMethods())
		add("request.path", "paths", o.GetPaths(), o.GetNotPaths())
		add("destination.port", "ports", o.GetPorts(), o.GetNotPorts())
	}
	for _, when := range rule.GetWhen() {
		add(when.GetKey(), "values", when.GetValues(), when.GetNotValues())
	}
	return out, count
}

// providerSetting returns a cause in extensionProviders. It names the revision's own ConfigMap if none sets that field.
func (f *Finder) providerSetting(view *mesh.View, text string) result.Cause {
	c := f.MeshSetting(view, "extensionProviders", text)
	key := snapshot.Key{Kind: "ConfigMap", Namespace: view.Namespace, Name: strings.TrimSuffix("istio-"+view.Revision, "-default")}
	if own := snapshot.Find(view.Home.Snapshot.ConfigMaps, key); own != nil && c.Object.IsZero() {
		c.Object = own.Ref()
	}
	return c
}
