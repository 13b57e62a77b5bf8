package coverage

import (
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkRivalIngresses visits the rules for the hosts that the base already serves.
func (c *Comparison) checkRivalIngresses() {
	isServed := map[string]bool{}
	for _, old := range c.Base.IngressRules() {
		isServed[old.Host] = old.Ingress.ProviderAnnotations != nil // older snapshots lack them
	}
	rivals := c.Head.IngressRulesWithCanaries()
	for _, own := range c.Head.IngressRules() {
		if isServed[own.Host] {
			c.checkRivalsOf(own, rivals)
		}
	}
}

// checkRivalsOf reports the unmodeled annotations of other Ingresses that claim the host of a rule in the head.
// Traces follow the most specific rule, but an annotation can make another rule win, or can configure the whole host.
func (c *Comparison) checkRivalsOf(own *dataplane.IngressRule, rivals []*dataplane.IngressRule) {
	for _, rival := range rivals {
		concernsGateway := own.FrontsGateway || rival.Canary && rival.FrontsGateway
		if !concernsGateway || !rival.ClaimsHostOf(own) {
			continue
		}
		overlaps := rival.Matches(own.Host, own.Path)
		earlier := c.earlierClaim(rival, own)
		switch {
		case earlier == nil && (overlaps || rival.Host == own.Host):
			c.checkProviderAnnotations(sharedAnnotations(own.Ingress, rival.Ingress), rival.Ingress, own.ToGateway)
		case earlier != nil && overlaps:
			c.checkProviderAnnotations(earlier.Ingress, rival.Ingress, own.ToGateway)
		}
	}
}

// earlierClaim returns the rule of the base with which a rival, possibly under another name, already competed with own. It can be nil.
func (c *Comparison) earlierClaim(rival, own *dataplane.IngressRule) (renamed *dataplane.IngressRule) {
	overlaps := rival.Matches(own.Host, own.Path)
	for _, old := range c.Base.IngressRulesWithCanaries() {
		startsToOverlap := overlaps && !old.Matches(own.Host, own.Path)
		isOtherCanary := rival.Canary && (!old.Canary || old.Target() != rival.Target())
		switch {
		case startsToOverlap || isOtherCanary || !old.ClaimsHostOf(own):
		case old.Ingress.Key() == rival.Ingress.Key():
			return old
		case old.Path == rival.Path && old.Target() == rival.Target():
			renamed = old
		}
	}
	return renamed
}

// sharedAnnotations returns a copy of own with only the annotations that rival also sets. Repeating a setting does not change the host.
func sharedAnnotations(own, rival *snapshot.Meta) *snapshot.Meta {
	shared := &snapshot.Meta{Annotations: map[string]string{}, ProviderAnnotations: map[string]string{}}
	for name := range rival.Annotations {
		shared.Annotations[name] = own.Annotations[name]
	}
	for name := range rival.ProviderAnnotations {
		shared.ProviderAnnotations[name] = own.ProviderAnnotations[name]
	}
	return shared
}
