package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
)

// Only informational, because this is Istio's default, and many meshes authorize external clients at the gateway.
var gatewayBypassesWaypoint = &Rule{
	ID: "MA2032", Name: "gateway-bypasses-waypoint", Severity: result.SeverityInfo, Since: "0.1.0",
	Needs: []string{"Namespace", "Service"},
	Run: func(p *Pass) {
		if len(p.ambient().waypoints) == 0 {
			return
		}
		for r := range p.gatewayProbes {
			gateway := p.Proxy(r.group)
			for _, e := range p.trace(&r) {
				svc := e.Path.BackendService()
				b := gateway.View.ServiceWaypoint(svc)
				direct := e.Path.Last().Flow.From.IsGateway() && e.Path.Outcome.Succeeded()
				if b.Waypoint == nil || b.Ingress || !direct || svc.Labels["istio.io/ingress-use-waypoint"] != "" {
					continue
				}
				p.Report(result.Finding{
					Object: svc.Ref, Field: "metadata.labels",
					Message: fmt.Sprintf("gateway traffic to %s bypasses waypoint %s/%s", svc.Host, b.Waypoint.Namespace, b.Waypoint.Name),
					Cause:   "The gateway connects directly to the pods, so the waypoint's routes and policies do not apply to the gateway's requests.",
					Fix:     p.Causes.Edits(&result.Cause{Object: svc.Ref, Word: cause.WaypointBypassed}, cause.Site{Proxy: gateway}),
				}, r.group)
			}
		}
	},
}
