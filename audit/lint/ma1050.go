package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/cause"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/wds"
)

// See Istio pilot/pkg/serviceregistry/ambient/authorization.go.
var httpRuleAtZtunnel = &Rule{
	ID: "MA1050", Name: "http-rule-at-ztunnel", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"AuthorizationPolicy", "Namespace", "Pod"},
	Run: func(p *Pass) {
		reported := map[*wds.Authorization]bool{}
		for _, pod := range p.ambient().pods {
			for _, policy := range p.Ways.Network().ZtunnelPolicies(pod) {
				if reported[policy] {
					continue
				}
				reported[policy] = true
				for _, c := range cause.UnenforceableRules(policy) {
					p.Report(result.Finding{
						Object: c.Object, Field: c.Field, Message: "policy rule uses HTTP fields that ztunnel cannot evaluate",
						Cause: fmt.Sprintf("The policy applies to %s. %s To enforce HTTP rules, use a waypoint and attach the policy with targetRefs.",
							workloadName(pod), sentence(c.Text)),
					})
				}
			}
		}
	},
}
