package lint

import (
	"fmt"
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
)

var subsetHidden = &Rule{
	ID: "MA1005", Name: "subset-hidden", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"DestinationRule"},
	Run: func(p *Pass) {
		for _, d := range p.deadEnds() {
			if d.causes[0].Word != cause.UnknownSubset {
				continue
			}
			has := p.hiddenRule(d)
			if has.IsZero() {
				continue
			}
			c := d.causes[0]
			if cause.IsRuleSelector(&c) {
				p.reportDeadEnd(result.Finding{
					Object: c.Object, Field: c.Field, Symptom: symptom(d.outcome),
					Assumed: p.isAssumedService(p.Proxy(d.groups[0]).View, d.Host),
					Message: fmt.Sprintf("a workloadSelector hides subset %s of %s from the route's clients", d.Subset, d.Host),
					Cause:   fmt.Sprintf("%s routes to this subset. %s", refText(d.route), sentence(c.Text)),
				}, d, d.groups...)
				continue
			}
			why := ""
			for _, other := range d.causes[1:] {
				if other.Object == has {
					why = other.Text
				}
			}
			f := result.Finding{Object: has, Symptom: symptom(d.outcome), Field: "spec.host", Assumed: p.isPlaceholder(c.Object)}
			f.Message = fmt.Sprintf("subset %s is defined in a DestinationRule that does not apply to the route's clients", d.Subset)
			f.Cause = fmt.Sprintf("%s routes to this subset. %s", refText(d.route), sentence(why))
			if c.Object.Kind == "DestinationRule" {
				f.Object, f.Field = c.Object, c.Field
				f.Message = fmt.Sprintf("the DestinationRule in effect for %s does not define subset %s", d.Host, d.Subset)
				f.Cause = fmt.Sprintf("%s routes to this subset. %s defines the subset, but the affected clients use %s instead.",
					refText(d.route), refText(has), refText(c.Object))
			}
			p.reportDeadEnd(f, d, d.groups...)
		}
	},
}

// hiddenRule is a DestinationRule that defines the subset of a dead end, and is not used
// by its proxies; zero: there is none.
func (p *Pass) hiddenRule(d *deadEnd) result.Ref {
	if cause.IsRuleSelector(&d.causes[0]) {
		return d.causes[0].Object
	}
	for _, c := range d.causes[1:] {
		for i := range p.Mesh.Snapshot.DestinationRules {
			rule := &p.Mesh.Snapshot.DestinationRules[i]
			if rule.Ref() == c.Object && slices.ContainsFunc(rule.Spec.GetSubsets(), func(s *networking.Subset) bool { return s.GetName() == d.Subset }) {
				return c.Object
			}
		}
	}
	return result.Ref{}
}
