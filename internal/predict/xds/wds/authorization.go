package wds

import (
	"slices"
	"strconv"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// addAuthorizationPolicies converts the ALLOW and DENY policies without targetRefs (ZT-5).
func (b *builder) addAuthorizationPolicies() {
	for _, policy := range b.view.Policies.AuthorizationPolicies {
		spec := policy.Spec
		dryRun := policy.IsDryRun()
		deny := spec.GetAction() == security.AuthorizationPolicy_DENY
		if dryRun && !b.view.Flags.AmbientDryRun || spec.GetTargetRef() != nil || len(spec.GetTargetRefs()) > 0 ||
			!deny && spec.GetAction() != security.AuthorizationPolicy_ALLOW {
			continue
		}
		a := &Authorization{Name: policy.Name, Namespace: policy.Namespace, Deny: deny, DryRun: dryRun, Source: &policy.Meta}
		for i, rule := range spec.GetRules() {
			a.addRule(i, rule)
		}
		switch {
		case spec.GetSelector() != nil: // an empty selector applies to no ambient workload, unlike with sidecars
			a.Scope = WorkloadSelector
			b.selectingPolicies.add(a.Namespace, spec.GetSelector().GetMatchLabels(), a.ResourceName())
			if len(spec.GetSelector().GetMatchLabels()) > 0 {
				b.selectorPolicies[a.Namespace] = append(b.selectorPolicies[a.Namespace], a.ResourceName())
			}
		case a.Namespace == b.view.RootNamespace:
			b.global = append(b.global, a)
		default:
			a.Scope = Namespace
			b.byNamespace[a.Namespace] = append(b.byNamespace[a.Namespace], a)
		}
		b.Authorizations = append(b.Authorizations, a)
	}
}

func (b *builder) selectorPolicyNames(workload *snapshot.Meta) []string {
	names := b.selectingPolicies.matching(workload.Namespace, workload.Labels)
	names = append(names, b.selectingPolicies.matching(b.view.RootNamespace, workload.Labels)...)
	// See FilterSelects in Istio pkg/kube/krt/filter.go.
	skipsSelectors := len(workload.Labels) == 0 && !b.view.Behaviours.Ambient.UnlabeledWorkloads
	if skipsSelectors {
		names = slices.Concat(b.selectorPolicies[workload.Namespace], b.selectorPolicies[b.view.RootNamespace])
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// addRule omits an ALLOW rule that has an HTTP field, and removes the HTTP fields from a DENY rule.
func (a *Authorization) addRule(index int, rule *security.Rule) {
	var to, from Rules
	for _, entry := range rule.GetTo() {
		op := entry.GetOperation()
		to = append(to, Match{DestinationPorts: parsePorts(op.GetPorts()), NotDestinationPorts: parsePorts(op.GetNotPorts())})
	}
	for _, entry := range rule.GetFrom() {
		s := entry.GetSource()
		from = append(from, Match{
			SourceIPs: parsePrefixes(s.GetIpBlocks()), NotSourceIPs: parsePrefixes(s.GetNotIpBlocks()),
			Namespaces: parsePatterns(s.GetNamespaces()), NotNamespaces: parsePatterns(s.GetNotNamespaces()),
			Principals: parsePatterns(s.GetPrincipals()), NotPrincipals: parsePatterns(s.GetNotPrincipals()),
			ServiceAccounts: a.parseAccounts(s.GetServiceAccounts()), NotServiceAccounts: a.parseAccounts(s.GetNotServiceAccounts()),
		})
	}
	group := slices.DeleteFunc(Group{to, from}, func(r Rules) bool { return len(r) == 0 })
	unsupported := httpFields(rule)
	for _, condition := range rule.GetWhen() {
		match, supported := convertCondition(condition)
		if !supported {
			unsupported = append(unsupported, condition.GetKey())
		}
		group = append(group, Rules{match})
	}
	slices.Sort(unsupported)
	for _, name := range slices.Compact(unsupported) {
		a.HTTPFields = append(a.HTTPFields, HTTPField{index, name})
	}
	if a.Deny || len(unsupported) == 0 {
		a.Groups, a.RuleIndexes = append(a.Groups, group), append(a.RuleIndexes, index)
	}
}

func httpFields(rule *security.Rule) (names []string) {
	note := func(name string, values, notValues []string) {
		if len(values) > 0 {
			names = append(names, name)
		}
		if len(notValues) > 0 {
			names = append(names, "not"+strings.ToUpper(name[:1])+name[1:])
		}
	}
	for _, entry := range rule.GetTo() {
		op := entry.GetOperation()
		note("hosts", op.GetHosts(), op.GetNotHosts())
		note("methods", op.GetMethods(), op.GetNotMethods())
		note("paths", op.GetPaths(), op.GetNotPaths())
	}
	for _, entry := range rule.GetFrom() {
		s := entry.GetSource()
		note("remoteIpBlocks", s.GetRemoteIpBlocks(), s.GetNotRemoteIpBlocks())
		note("requestPrincipals", s.GetRequestPrincipals(), s.GetNotRequestPrincipals())
	}
	return names
}

func convertCondition(c *security.Condition) (match Match, supported bool) {
	switch values, not := c.GetValues(), c.GetNotValues(); c.GetKey() {
	case "source.namespace":
		return Match{Namespaces: parsePatterns(values), NotNamespaces: parsePatterns(not)}, true
	case "source.principal":
		return Match{Principals: parsePatterns(values), NotPrincipals: parsePatterns(not)}, true
	case "source.ip":
		return Match{SourceIPs: parsePrefixes(values), NotSourceIPs: parsePrefixes(not)}, true
	case "destination.ip":
		return Match{DestinationIPs: parsePrefixes(values), NotDestinationIPs: parsePrefixes(not)}, true
	case "destination.port":
		return Match{DestinationPorts: parsePorts(values), NotDestinationPorts: parsePorts(not)}, true
	}
	return Match{}, false
}

func parsePatterns(values []string) (out []StringMatch) {
	for _, value := range values {
		match := StringMatch{Exact, value}
		if value == "*" {
			match = StringMatch{Type: Presence}
		} else if suffix, ok := strings.CutPrefix(value, "*"); ok {
			match = StringMatch{Suffix, suffix}
		} else if prefix, ok := strings.CutSuffix(value, "*"); ok {
			match = StringMatch{Prefix, prefix}
		}
		out = append(out, match)
	}
	return out
}

func parsePorts(values []string) (out []uint32) {
	for _, value := range values {
		if port, err := strconv.ParseUint(value, 10, 16); err == nil {
			out = append(out, uint32(port))
		}
	}
	return out
}

func (a *Authorization) parseAccounts(values []string) (out []ServiceAccountMatch) {
	for _, value := range values {
		namespace, account, qualified := strings.Cut(value, "/")
		if !qualified {
			namespace, account = a.Namespace, value
		}
		out = append(out, ServiceAccountMatch{namespace, account})
	}
	return out
}

// waypointPolicy returns the policy that PILOT_AUTO_ALLOW_WAYPOINT_POLICY creates for a waypoint, or nil.
func (b *builder) waypointPolicy(w *mesh.Waypoint) *Authorization {
	if !b.view.Flags.AutoAllowWaypoint || len(w.ServiceAccounts) == 0 {
		return nil
	}
	var match Match
	for _, account := range w.ServiceAccounts {
		match.Principals = append(match.Principals, StringMatch{Exact, strings.TrimPrefix(b.view.Identity(w.Namespace, account), "spiffe://")})
	}
	return &Authorization{
		Name: "istio_allow_waypoint_" + w.Namespace + "_" + w.Name, Namespace: w.Namespace,
		Scope: WorkloadSelector, Groups: []Group{{{match}}}, Source: w.Meta,
	}
}

func (b *builder) addWaypointPolicies() {
	for _, w := range b.view.Waypoints() {
		if policy := b.waypointPolicy(w); policy != nil {
			b.Authorizations = append(b.Authorizations, policy)
		}
	}
}

// waypointPolicyNames returns the automatic policies for the waypoints of a workload and of its services.
func (b *builder) waypointPolicyNames(t *Template) (names []string) {
	add := func(address *GatewayAddress) {
		if address == nil {
			return
		}
		if policy := b.waypointPolicy(address.Gateway); policy != nil && !slices.Contains(names, policy.ResourceName()) {
			names = append(names, policy.ResourceName())
		}
	}
	for _, served := range t.Services {
		add(served.Service.Waypoint)
	}
	add(t.Waypoint)
	return names
}

// CanEnforce reports whether ztunnel can evaluate every field of a rule.
func CanEnforce(rule *security.Rule) bool {
	var a Authorization
	a.addRule(0, rule)
	return len(a.HTTPFields) == 0
}
