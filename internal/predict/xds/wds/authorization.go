package wds

import (
	"slices"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// addAuthorizationPolicies converts the ALLOW and DENY policies without targetRefs (ZT-5).
func (b *builder) addAuthorizationPolicies() {
	converter, matchesEmpty := converterOf(b.view), b.view.ZtunnelMatchesEmptyDeny()
	for _, policy := range b.view.Policies.AuthorizationPolicies {
		spec := policy.Spec
		dryRun := policy.IsDryRun()
		deny := spec.GetAction() == security.AuthorizationPolicy_DENY
		if dryRun && !b.view.Flags.AmbientDryRun || spec.GetTargetRef() != nil || len(spec.GetTargetRefs()) > 0 ||
			!deny && spec.GetAction() != security.AuthorizationPolicy_ALLOW {
			continue
		}
		a := &Authorization{Name: policy.Name, Namespace: policy.Namespace, Deny: deny, DryRun: dryRun, Source: &policy.Meta}
		a.MatchesEmpty = deny && matchesEmpty
		for i, rule := range spec.GetRules() {
			converter.addRule(a, i, rule)
		}
		// Before EmptySelectors, an empty selector applies to no ambient workload, unlike with sidecars.
		selectsNothing := spec.GetSelector() != nil && !b.view.Behaviours.Ambient.EmptySelectors
		switch {
		case len(spec.GetSelector().GetMatchLabels()) > 0 || selectsNothing:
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
