package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
)

// A warning, because a patch release can have the behavior of Istio 1.32 (AMB-13).
var sourceAddressInTunnel = &Rule{
	ID: "MA1054", Name: "ipblocks-at-waypoint", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"AuthorizationPolicy"},
	Run: func(p *Pass) {
		for view, policy := range p.enforced() {
			for i, rule := range policy.Spec.GetRules() {
				if view.Ambient == nil || view.Behaviours.HBONE.SourceAddressState || !cause.TestsSourceAddress(rule) {
					continue
				}
				if waypoints := p.guarded(view, policy, result.Waypoint); len(waypoints) > 0 {
					p.Report(result.Finding{
						Object: policy.Ref(), Field: fmt.Sprintf("spec.rules[%d]", i),
						Message: "waypoint cannot match the source IP address", Cause: sentence(cause.SourceAddressInTunnel),
					}, waypoints...)
				}
			}
		}
	},
}
