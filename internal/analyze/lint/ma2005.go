package lint

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

var destinationRuleLoses = &Rule{
	ID: "MA2005", Name: "destinationrule-loses", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"DestinationRule"},
	Run: func(p *Pass) {
		for _, rule := range p.unusedRules() {
			if rule.why != nil && rule.why.Superseded && len(fieldsOf(rule.destinationRule)) > 0 {
				p.Report(result.Finding{
					Object: rule.Ref(), Field: rule.why.Field,
					Message: "DestinationRule is overridden by another DestinationRule",
					Cause:   sentence(rule.why.Text),
				})
			}
		}
		for _, view := range p.Mesh.Views {
			p.policiesLeftOut(view)
		}
	},
}

// policiesLeftOut tells of policies of rules that are merged into an older one, which has its own (DR-5).
func (p *Pass) policiesLeftOut(view *mesh.View) {
	type merged struct{ namespace, host, exportTo string }
	first := map[merged]*destinationRule{}
	for _, rule := range view.DestinationRules { // the oldest first
		if rule.MadeOf != nil || rule.Spec.GetTrafficPolicy() == nil || rule.Spec.GetWorkloadSelector() != nil {
			continue
		}
		key := merged{rule.Namespace, view.ResolveHost(rule.Spec.GetHost(), rule.Namespace), strings.Join(slices.Sorted(slices.Values(rule.Spec.GetExportTo())), " ")}
		if by := first[key]; by == nil {
			first[key] = rule
		} else if !proto.Equal(by.Spec.GetTrafficPolicy(), rule.Spec.GetTrafficPolicy()) {
			p.Report(result.Finding{
				Object: rule.Ref(), Field: "spec.trafficPolicy",
				Message: fmt.Sprintf("trafficPolicy is overridden by %s", refText(by.Ref())),
				Cause:   "When DestinationRules share a host, istiod uses only the oldest trafficPolicy.",
			})
		}
	}
}

// fieldsOf are what a rule would set.
func fieldsOf(rule *destinationRule) (out []string) {
	if rule.Spec.GetTrafficPolicy() != nil {
		out = append(out, "trafficPolicy")
	}
	if len(rule.Spec.GetSubsets()) > 0 {
		out = append(out, "subsets")
	}
	return out
}
