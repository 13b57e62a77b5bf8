package lint

import (
	"cmp"
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// See Istio pilot/pkg/security/authz/builder/builder.go.
var conflictingProviders = &Rule{
	ID: "MA1037", Name: "conflicting-custom-providers", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"AuthorizationPolicy"},
	Run: func(p *Pass) {
		first := map[*result.Group]*authorizationPolicy{}
		for view, policy := range p.customPolicies {
			if view.Flags.MultipleCustomAuthzProviders {
				continue
			}
			for _, g := range p.guarded(view, policy, result.Sidecar, result.Router) {
				first[g] = cmp.Or(first[g], policy)
				if own, other := policy.Spec.GetProvider().GetName(), first[g].Spec.GetProvider().GetName(); own != other {
					p.Report(result.Finding{
						Object: policy.Ref(), Field: "spec.provider", Symptom: "403",
						Message: fmt.Sprintf("CUSTOM providers %s and %s apply to the same workload", own, other),
						Cause: refText(first[g].Ref()) + " selects the same workload but uses a different provider. " +
							"Requests that match either policy are denied.",
					}, g)
				}
			}
		}
	},
}
