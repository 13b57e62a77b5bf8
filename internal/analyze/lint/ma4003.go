package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
)

var gatewayUnfiltered = &Rule{
	ID: "MA4003", Name: "gateway-unfiltered", Severity: result.SeverityInfo, Since: "0.1.0",
	Needs: []string{"VirtualService", "Service"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			if view.Flags.FilterGatewayClusterConfig || view.Istiod == nil {
				continue
			}
			costs := p.weigh(view, result.Router, func(s *result.Scope, r *result.Resource) string {
				if p.leadsTo(s, r.Name) || listener(s, r) {
					return ""
				}
				return "unused"
			})
			if unused := costs["unused"]; unused != nil {
				p.Report(result.Finding{
					Object: view.Istiod.Ref(), Field: "spec.template.spec.containers[0].env",
					Message: "gateways receive clusters that no route uses",
					Cause: fmt.Sprintf("PILOT_FILTER_GATEWAY_CLUSTER_CONFIG is not enabled. Unused clusters make up %s.", unused) +
						" The setting has a risk. " + dependency.GatewayFilterRisk +
						" For the saving and the steps, run: kubectl mesh-audit suggest -n " + unused.groups[0].Namespace,
				}, unused.groups...)
			}
		}
	},
}
