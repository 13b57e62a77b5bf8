package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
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
						Cause: fmt.Sprintf("The policy applies to %s. %s %s", workloadName(pod), sentence(c.Text), p.httpRuleAdvice(c)),
					})
				}
				for _, c := range cause.UnenforceableTrustDomains(policy) {
					p.Report(result.Finding{
						Object: c.Object, Field: c.Field, Message: "policy rule restricts trust domains in a way that ztunnel cannot enforce",
						Cause: fmt.Sprintf("The policy applies to %s. %s %s", workloadName(pod), sentence(c.Text), trustDomainAdvice),
					})
				}
			}
		}
	},
}

const trustDomainAdvice = "Use a wildcard only at the end of a trust domain, and combine trustDomains only with exact principals " +
	"in those domains."

// httpRuleAdvice does not recommend a waypoint for client addresses: the policy would then not apply to external clients at all.
func (p *Pass) httpRuleAdvice(c result.Cause) string {
	if policy := snapshot.Find(p.input().In(c.Object.Cluster).AuthorizationPolicies, objectKey(c.Object)); policy != nil {
		for i, rule := range policy.Spec.GetRules() {
			if c.Field == fmt.Sprintf("spec.rules[%d]", i) && cause.TestsRemoteAddress(rule) {
				return "To restrict external clients by address, apply the policy to the ingress gateway. " +
					"The pods see only the gateway's address, and gateways bypass waypoints by default."
			}
		}
	}
	return "To enforce HTTP rules, use a waypoint and attach the policy with targetRefs."
}
