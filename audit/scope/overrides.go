package scope

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"
)

// Overrides describes how the DestinationRules of a namespace set its default scope apart from those of other namespaces.
type Overrides struct {
	// Common is what the scope shares apart from these rules. It is nil if the scope also differs in other ways.
	Common *Common
	// Hosts get other rules, or the same rules for another reason. The list is sorted and read-only.
	Hosts []string
	// Settings reports that a host gets rules with other content, and Hashing that this can change its consistent hashing.
	Settings, Hashing bool
}

// Overrides compares the scope with the default scope of a namespace without DestinationRules.
func (s *Scope) Overrides() Overrides {
	if s.imports == nil {
		return Overrides{}
	}
	return s.imports.overrides
}

// BriefReasons gives all clients the same reason for a DestinationRule in the service's namespace, so that this namespace
// can share its clusters with the others. Call it before For.
func (s *Scoper) BriefReasons() { s.briefReasons = true }

// OmitEgressReasons gives all services that Sidecars import the same reason, so that the Sidecars share their clusters.
// Call it before For.
func (s *Scoper) OmitEgressReasons() { s.omitsEgressReasons = true }

// rulesOf returns the DestinationRules of a host.
func (in *imports) rulesOf(host string) foundRules {
	own, found := in.rules[host]
	if found || in.overrides.Common == nil {
		return own
	}
	return in.overrides.Common.rules[host]
}

// override looks up the rules that a namespace does not share with the others.
func (s *Scoper) override(in *imports, ns string) {
	common := s.commonFor(in.imported)
	in.overrides.Common = common
	in.rules = map[string]foundRules{}
	for _, host := range s.rules.mayOverride(ns, in.imported) {
		svc := in.byHost[host]
		if svc == nil {
			continue
		}
		own, usual := s.rules.lookup(ns, svc.Service), common.rules[host]
		if slices.Equal(own.rules, usual.rules) && (own.step == usual.step || len(own.rules) == 0) {
			continue
		}
		sameContent := slices.EqualFunc(own.rules, usual.rules, func(x, y *rule) bool { return proto.Equal(x.spec, y.spec) })
		sameObjects := slices.EqualFunc(own.rules, usual.rules, func(x, y *rule) bool { return slices.Equal(x.from, y.from) })
		if s.briefReasons && sameContent && sameObjects && usual.step == serviceStep {
			continue
		}
		in.rules[host] = own
		in.overrides.Hosts = append(in.overrides.Hosts, host)
		if !sameContent {
			in.overrides.Settings = true
			in.overrides.Hashing = in.overrides.Hashing || slices.ContainsFunc(slices.Concat(own.rules, usual.rules), (*rule).hashes)
		}
	}
}

// mayOverride returns the sorted hosts for which the lookup can depend on the client's namespace.
func (x *ruleIndex) mayOverride(ns string, in *imported) []string {
	local := x.local[ns].orNew()
	if ns == x.root || x.named[ns] || len(local.wild) > 0 {
		return slices.Sorted(maps.Keys(in.byHost))
	}
	return slices.Sorted(maps.Keys(local.exact))
}

// hashes reports whether a rule uses consistent hashing, which is all that routes read from it.
func (r *rule) hashes() bool {
	onPort := func(p *networking.TrafficPolicy_PortTrafficPolicy) bool {
		return p.GetLoadBalancer().GetConsistentHash() != nil
	}
	inPolicy := func(p *networking.TrafficPolicy) bool {
		return p.GetLoadBalancer().GetConsistentHash() != nil || slices.ContainsFunc(p.GetPortLevelSettings(), onPort)
	}
	return inPolicy(r.spec.GetTrafficPolicy()) ||
		slices.ContainsFunc(r.spec.GetSubsets(), func(s *networking.Subset) bool { return inPolicy(s.GetTrafficPolicy()) })
}
