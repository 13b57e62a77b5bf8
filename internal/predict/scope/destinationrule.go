package scope

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// The steps of the lookup, in order: the first with a match decides (DR-4).
const (
	clientStep = iota
	rootClientStep
	serviceStep
	rootStep
	lookupSteps
)

var stepTexts = [lookupSteps]string{
	clientStep:     "the DestinationRule is in the client's namespace, where istiod looks first",
	rootClientStep: "the DestinationRule and the client are both in the root namespace, and the rule is exported only to that namespace",
	serviceStep:    "the DestinationRule is in the service's namespace, and the client's namespace has no DestinationRule for the host",
	rootStep: "the DestinationRule is in the root namespace, and neither the client's namespace nor the service's namespace has a " +
		"DestinationRule for the host",
}

// foundRules are the rules of one host that a lookup found, in istiod's order.
type foundRules struct {
	rules []*rule
	step  int
}

// lookup finds the rules for a service in a client namespace (DR-4; Istio
// PushContext.destinationRule); no rules: none apply.
func (x *ruleIndex) lookup(clientNs string, svc *mesh.Service) foundRules {
	if clientNs != x.root {
		if rules := x.local[clientNs].find(svc.Host); rules != nil {
			return foundRules{rules, clientStep}
		}
	} else if rules := x.rootLocal.find(svc.Host); rules != nil {
		return foundRules{rules, rootClientStep}
	}
	if rules := exportedTo(clientNs, x.exported[svc.Namespace].find(svc.Host)); len(rules) > 0 {
		return foundRules{rules, serviceStep}
	}
	return foundRules{exportedTo(clientNs, x.exported[x.root].find(svc.Host)), rootStep}
}

// exportedTo leaves the rules that a client namespace may use.
func exportedTo(clientNs string, rules []*rule) []*rule {
	usable := func(r *rule) bool {
		return len(r.exportTo) == 0 || slices.Contains(r.exportTo, exportPublic) || slices.Contains(r.exportTo, clientNs)
	}
	if !slices.ContainsFunc(rules, func(r *rule) bool { return !usable(r) }) {
		return rules
	}
	var out []*rule
	for _, r := range rules {
		if usable(r) {
			out = append(out, r)
		}
	}
	return out
}

// selectRules finds the rules of every service of a scope-wide set, by host
// name; hosts without one are absent.
func (s *Scoper) selectRules(ns string, services []*Service) map[string]foundRules {
	out := map[string]foundRules{}
	for _, svc := range services {
		found := s.rules.lookup(ns, svc.Service)
		if len(found.rules) > 0 {
			out[svc.Host] = found
		}
		if s.explains && s.rec.ExplainsSubject(svc.Host) {
			s.tellUnusedRules(ns, svc.Service, found)
		}
	}
	return out
}

// DestinationRule returns the rule for a service's outbound traffic (DR-4 …
// DR-6; Istio SidecarScope.DestinationRule): the first whose workloadSelector
// selects the proxy, else the last without a selector. It is nil if there is
// none, or the scope has no service of the host name.
func (s *Scope) DestinationRule(svc *mesh.Service, p *mesh.Proxy) *DestinationRule {
	return s.ruleFor(svc, func(r *rule) bool {
		return r.owner.Namespace == s.Namespace && p.Labels.Include(r.spec.GetWorkloadSelector().GetMatchLabels())
	})
}

// InboundDestinationRule returns the rule for traffic to a proxy's own
// service, for which no workloadSelector counts.
func (s *Scope) InboundDestinationRule(svc *mesh.Service) *DestinationRule {
	return s.ruleFor(svc, func(*rule) bool { return false })
}

func (s *Scope) ruleFor(svc *mesh.Service, selects func(*rule) bool) *DestinationRule {
	if svc == nil || s.imports == nil {
		return nil
	}
	found := s.imports.rulesOf(svc.Host)
	var last *rule
	for _, r := range found.rules {
		if r.spec.GetWorkloadSelector() == nil {
			last = r
		} else if selects(r) {
			return s.scoper.handOut(r, found.step)
		}
	}
	if last == nil {
		return nil
	}
	return s.scoper.handOut(last, found.step)
}

// handOut is a rule as scopes give it, made once for each step of the lookup.
func (s *Scoper) handOut(r *rule, step int) *DestinationRule {
	given := &r.given[step]
	if given.Load() == nil { // goroutines share scopes
		text := stepTexts[step]
		if s.briefReasons && step == serviceStep {
			text = "the DestinationRule is in the service's namespace"
		}
		because := s.rec.Included(result.Reason{
			Rule: "DR-4", Word: "destinationrule-lookup", Object: r.owner.Ref(), Field: r.owner.Field("spec.host"), Text: text})
		given.CompareAndSwap(nil, &DestinationRule{
			Spec: r.spec, From: r.from, Because: because, subsetsFrom: r.subsetsFrom, policyFrom: r.policyFrom,
		})
	}
	return given.Load()
}

// tellUnusedRules tells which DestinationRules for a service's host the lookup
// did not take, and why.
func (s *Scoper) tellUnusedRules(ns string, svc *mesh.Service, found foundRules) {
	for _, w := range s.rules.written {
		if !hostname.Within(svc.Host, w.spec.GetHost()) || slices.ContainsFunc(found.rules, func(r *rule) bool { return slices.Contains(r.from, w.meta) }) {
			continue
		}
		why, superseded := s.rules.whyUnused(w, ns, svc, found)
		s.rec.Excluded(svc.Host, result.Reason{Rule: "DR-4", Word: "destinationrule-lookup", Object: w.meta.Ref(), Field: w.meta.Field("spec.host"),
			Text: why, Superseded: superseded})
	}
}

func (x *ruleIndex) whyUnused(w writtenRule, ns string, svc *mesh.Service, found foundRules) (why string, superseded bool) {
	owner := w.meta.Namespace
	usable := len(w.exportTo) == 0 || slices.Contains(w.exportTo, exportPublic) || slices.Contains(w.exportTo, ns)
	switch {
	case owner != ns && owner != svc.Namespace && owner != x.root:
		return "istiod looks for DestinationRules only in the client namespace (" + ns + "), the service namespace (" + svc.Namespace +
			") and the root namespace (" + x.root + "), not " + owner, false
	case owner == ns && owner != svc.Namespace && owner != x.root && !w.usableAtHome():
		return "the DestinationRule's exportTo does not list its own namespace, so the rule does not apply to clients in that namespace", false
	case owner != ns && w.spec.GetWorkloadSelector() != nil:
		return "the DestinationRule has a workloadSelector, so it applies only to matching clients in namespace " + owner, false
	case owner != ns && !usable:
		return "the DestinationRule is not exported to namespace " + ns, false
	case len(found.rules) == 0:
		return "the DestinationRule is not visible to clients in namespace " + ns, false
	}
	return refName(found.rules[0].owner.Ref()) +
		" takes precedence. istiod merges DestinationRules only if they have the same namespace and host", true
}
