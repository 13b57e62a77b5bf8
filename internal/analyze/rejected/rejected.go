// Package rejected finds the settings that make Envoy reject a part of its configuration, for both lint and diff.
package rejected

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

const (
	// RuleID identifies the lint rule that documents these findings.
	RuleID = "MA1033"
	// RuleName is that rule's name.
	RuleName = "envoy-rejects-config"
	// LimitReached describes a search that skipped some proxies.
	LimitReached = "the mesh is too large to check whether Envoy accepts the configuration of every sidecar"
)

// Search checks the proxies of one mesh. Sidecars with the same patches and routes fail alike,
// so it checks one of them for each kind of inbound and outbound setup.
type Search struct {
	Proxies []Proxy // one of each group of the audit
	Limited bool    // some check was skipped
	Budget  BuildBudget

	network *dataplane.Network
	audit   *result.Audit
	finder  func() *cause.Finder
	risky   map[*mesh.View]map[string]bool // see dataplane.RiskyNamespaces
	checked map[string][]result.Finding
	causes  map[string][]result.Cause // each requires a bisection
}

// Proxy stands for a group of proxies. The zero value rejects nothing.
type Proxy struct {
	*mesh.Proxy
	Group *result.Group
}

// NewSearch starts a search. It calls finder only if Envoy rejects something.
func NewSearch(network *dataplane.Network, audit *result.Audit, finder func() *cause.Finder) *Search {
	s := &Search{network: network, audit: audit, finder: finder, checked: map[string][]result.Finding{}, causes: map[string][]result.Cause{}}
	groups := map[string]*result.Group{}
	for i := range audit.Groups {
		groups[audit.Groups[i].ID] = &audit.Groups[i]
	}
	s.risky = map[*mesh.View]map[string]bool{}
	for _, view := range network.Mesh.Views {
		for _, proxy := range view.Proxies {
			if p := audit.Find(proxy.Namespace, proxy.QualifiedName()); p != nil && groups[p.Group] != nil {
				s.Proxies = append(s.Proxies, Proxy{proxy, groups[p.Group]})
				delete(groups, p.Group)
			}
		}
	}
	return s
}

// Check returns the settings that a proxy rejects, and whether the search has reached its limit.
func (s *Search) Check(p Proxy) (found []result.Finding, skipped bool) {
	n, proxy := s.network, p.Proxy
	if proxy == nil || n.RejectionRisk(proxy) == (dataplane.Risk{}) {
		return nil, false
	}
	scope := s.audit.ScopeByID(p.Group.Scope)
	for _, via := range []calls.Via{calls.Outbound, calls.Inbound} {
		key := patchProfile(proxy, scope, via == calls.Inbound) + fmt.Sprint(n.InvalidSettings(proxy))
		if n.HasValidator() { // any policy can make a difference
			key = fmt.Sprintf("%p", n.EnvoyOf(proxy, via))
		}
		_, checked := s.checked[key]
		if !checked && (n.HasValidator() || s.Budget.Spend(s.riskProfile(proxy), proxy, scope, via == calls.Inbound)) {
			s.checked[key], checked = s.describe(proxy, n.Rejections(n.EnvoyOf(proxy, via))), true
		}
		found, skipped = append(found, s.checked[key]...), skipped || !checked
	}
	s.Limited = s.Limited || skipped
	return found, skipped
}

// describe omits a missing cluster, which might only be missing from the input. MA1001 reports it.
func (s *Search) describe(proxy *mesh.Proxy, rejections []*dataplane.Rejection) (found []result.Finding) {
	const maxRepeats = 4 // one setting can make thousands of resources fail with the same error
	repeats, seen := map[string]int{}, map[result.Cause]bool{}
	for _, r := range rejections {
		if r.MissingCluster != "" || repeats[r.Text] >= maxRepeats {
			continue
		}
		key := fmt.Sprint(r.Resource(), r.Text, proxy.Namespace, dataplane.EnvoyFiltersOf(proxy))
		if s.causes[key] == nil {
			s.causes[key] = s.finder().Rejected(proxy, r)
		}
		for _, c := range s.causes[key] {
			if seen[c] {
				repeats[r.Text]++
				continue
			}
			seen[c] = true
			resource := r.Resource()
			if c.Object.Kind == "ConfigMap" { // one finding for a mesh-wide setting
				resource = "each " + r.Stage.String()
			}
			found = append(found, result.Finding{
				Rule: RuleID, Name: RuleName, Severity: result.SeverityError, Object: c.Object, Field: c.Field,
				Message: "Envoy rejects the generated " + r.Stage.String(), Symptom: "an outage after the next proxy restart",
				Cause: fmt.Sprintf("%s Envoy rejects %s. %s.", textui.Sentence(c.Text), resource, r.Effect()),
			})
		}
	}
	return found
}

// Add appends the findings about settings that a list does not have yet.
func Add(list []result.Finding, more ...result.Finding) []result.Finding {
	for _, f := range more {
		if Index(list, f) < 0 {
			list = append(list, f)
		}
	}
	return list
}

// Index finds the setting of a finding in a list, even if the setting moved within its resource. It returns -1 otherwise.
func Index(list []result.Finding, f result.Finding) int {
	return slices.IndexFunc(list, func(known result.Finding) bool {
		known.Object.Source = f.Object.Source
		return known.Rule == f.Rule && known.Object == f.Object && (known.Field == f.Field || known.Cause == f.Cause)
	})
}

// patchProfile is equal for proxies whose inbound, or outbound, resources are patched in the same way.
func patchProfile(proxy *mesh.Proxy, s *result.Scope, inbound bool) string {
	if !inbound || proxy.Kind == mesh.RouterProxy {
		return s.ID
	}
	key := []any{proxy.Namespace, proxy.Version, dataplane.EnvoyFiltersOf(proxy)}
	for _, target := range proxy.Targets {
		key = append(key, target.TargetPort, target.Port.Protocol)
	}
	return fmt.Sprintln(key...)
}

// riskProfile is equal for proxies that get the same unvalidated input, and so most likely reject the same settings.
func (s *Search) riskProfile(proxy *mesh.Proxy) string {
	if s.risky[proxy.View] == nil {
		s.risky[proxy.View] = dataplane.RiskyNamespaces(proxy.View)
	}
	namespace := ""
	if s.risky[proxy.View][proxy.Namespace] {
		namespace = proxy.Namespace
	}
	n := s.network
	return fmt.Sprintln(namespace, proxy.Version, dataplane.EnvoyFiltersOf(proxy), n.RejectionRisk(proxy), n.InvalidSettings(proxy))
}

// BuildBudget limits how many proxy configurations one search builds.
// The first proxies of all profiles have a budget of their own, so that repeated checks cannot hide a local fault.
type BuildBudget struct {
	Unlimited bool

	first, repeated int // services built
	seen            map[string]bool
}

// Spend reports whether another configuration may be built. An inbound one costs about as much as 20 outbound services.
func (b *BuildBudget) Spend(profile string, proxy *mesh.Proxy, s *result.Scope, inbound bool) bool {
	const limit, inboundCost = 50_000, 20
	if b.seen == nil {
		b.seen = map[string]bool{}
	}
	profile += fmt.Sprint(inbound)
	services := &b.repeated
	if !b.seen[profile] && b.first < limit {
		b.seen[profile] = true
		services = &b.first
	}
	allowed := b.Unlimited || *services < limit || proxy.Kind == mesh.RouterProxy
	*services += inboundCost
	if !inbound && proxy.Kind != mesh.RouterProxy {
		*services += len(s.Resources.CDS)
	}
	return allowed
}
