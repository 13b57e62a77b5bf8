package cause

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// DeniedByZtunnel returns the DENY rule that matched a connection or, if none did, the ALLOW rules that did not match.
func (f *Finder) DeniedByZtunnel(a *dataplane.Authorization) (out []result.Cause) {
	if a.Policy != nil {
		c := f.ztunnelRule(a.Policy, a.Group, a.Connection, "this DENY rule matches")
		inexact := slices.DeleteFunc(inexactRules(a.Policy), func(o result.Cause) bool { return o.Field != c.Field })
		if len(inexact) > 0 && a.Policy.MatchesAll(a.Policy.Groups[a.Group]) { // no condition remains to compare
			return inexact
		}
		return append([]result.Cause{c}, inexact...)
	}
	var empty []result.Cause
	for _, policy := range a.Policies {
		switch {
		case policy.Deny || policy.Source == nil:
		case policy.Source.Kind != "AuthorizationPolicy":
			out = append(out, result.Cause{
				Object: policy.Source.Ref(),
				Text:   "PILOT_AUTO_ALLOW_WAYPOINT_POLICY is enabled, so istiod creates a policy that allows connections only from this waypoint",
			})
		case len(policy.Groups)+len(policy.HTTPFields)+len(policy.TrustDomainFields) == 0:
			empty = append(empty, result.Cause{
				Object: policy.Source.Ref(), Field: "spec.rules", Word: result.CauseNoRules,
				Text: "this policy has no rules, so it denies all traffic that no other policy allows",
			})
		default:
			out = append(out, inexactRules(policy)...)
			for group := range min(len(policy.Groups), mostNamed) {
				out = append(out, f.ztunnelRule(policy, group, a.Connection, "this ALLOW rule does not match"))
			}
		}
	}
	return append(out, empty...)
}

// ztunnelRule compares a connection with the conditions of the rule behind one group of a policy.
func (f *Finder) ztunnelRule(policy *wds.Authorization, group int, c wds.Connection, verdict string) result.Cause {
	index := policy.RuleIndexes[group]
	policies := f.ways.Network().Mesh.Snapshot.In(policy.Source.Cluster).AuthorizationPolicies
	var rule *security.Rule
	if written := snapshot.Find(policies, policy.Source.Key()); written != nil && index < len(written.Spec.GetRules()) {
		rule = written.Spec.GetRules()[index]
	}
	tested := slices.DeleteFunc([]calls.RequestAttribute{
		{Key: "source.principal", Value: c.Identity},
		{Key: "source.ip", Value: c.Source.String()},
		{Key: "destination.ip", Value: c.Destination.Addr().String()},
		{Key: "destination.port", Value: strconv.Itoa(int(c.Destination.Port()))},
	}, func(a calls.RequestAttribute) bool { return !testsAttribute(rule, a.Key) })
	return ruleCause(policy.Source.Ref(), index, func(maxValues int) string {
		return verdict + cmp.Or(describeConditions(rule, tested, maxValues), " the connection")
	})
}

// TestsSourceAddress reports whether a rule has ipBlocks, notIpBlocks or a condition on source.ip.
func TestsSourceAddress(rule *security.Rule) bool { return testsAttribute(rule, "source.ip") }

// TestsRemoteAddress reports whether a rule has remoteIpBlocks, notRemoteIpBlocks or a condition on remote.ip.
func TestsRemoteAddress(rule *security.Rule) bool { return testsAttribute(rule, "remote.ip") }

func inexactRules(policy *wds.Authorization) []result.Cause {
	return append(UnenforceableRules(policy), UnenforceableTrustDomains(policy)...)
}

// UnenforceableRules describes what ztunnel does with each rule of a policy that has HTTP fields.
func UnenforceableRules(policy *wds.Authorization) []result.Cause {
	return describeRules(policy, policy.HTTPFields, "ztunnel cannot evaluate HTTP fields (%s)",
		"denies every connection that matches the rule's non-HTTP fields")
}

// UnenforceableTrustDomains describes what ztunnel does with each rule whose trust domains it cannot express as principals.
func UnenforceableTrustDomains(policy *wds.Authorization) []result.Cause {
	return describeRules(policy, policy.TrustDomainFields, "ztunnel cannot enforce %s as written", "can also deny other trust domains")
}

// describeRules returns a cause for each rule that has some fields. widened is the effect on a DENY rule that keeps other conditions.
func describeRules(policy *wds.Authorization, fields []wds.RuleField, problem, widened string) (out []result.Cause) {
	names := map[int][]string{}
	for _, field := range fields {
		names[field.Rule] = append(names[field.Rule], field.Name)
	}
	for _, rule := range slices.Sorted(maps.Keys(names)) {
		effect := "this DENY rule " + widened
		switch group := slices.Index(policy.RuleIndexes, rule); {
		case !policy.Deny:
			effect = "this ALLOW rule allows no connections"
		case policy.MatchesAll(policy.Groups[group]):
			effect = "this DENY rule denies every connection"
		case !policy.CanMatch(policy.Groups[group]):
			effect = "this DENY rule denies no connections"
		}
		out = append(out, result.Cause{
			Object: policy.Source.Ref(), Field: fmt.Sprintf("spec.rules[%d]", rule),
			Text: fmt.Sprintf(problem, strings.Join(names[rule], ", ")) + ", so " + effect,
		})
	}
	return out
}

// openHBONEPort proposes port 15008 for each rule of a NetworkPolicy that lists ports.
func (s *site) openHBONEPort(c *result.Cause) (out []result.Fix) {
	key := snapshot.Key{Kind: c.Object.Kind, Namespace: c.Object.Namespace, Name: c.Object.Name}
	policy := snapshot.Find(s.mesh.Snapshot.In(c.Object.Cluster).NetworkPolicies, key)
	if policy == nil || c.Word != HBONEBlocked {
		return nil
	}
	add := func(direction string, rule, ports int) {
		if c.Field == direction && ports > 0 {
			field := fmt.Sprintf("%s[%d].ports", direction, rule)
			out = append(out, result.Fix{Object: c.Object, Field: field, YAML: "- {port: 15008, protocol: TCP}"})
		}
	}
	for i := range policy.Spec.Ingress {
		add("spec.ingress", i, len(policy.Spec.Ingress[i].Ports))
	}
	for i := range policy.Spec.Egress {
		add("spec.egress", i, len(policy.Spec.Egress[i].Ports))
	}
	return out
}
