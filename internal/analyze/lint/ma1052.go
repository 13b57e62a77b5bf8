package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

var serviceHiddenFromWaypoint = &Rule{
	ID: "MA1052", Name: "service-hidden-from-waypoint", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Service", "ServiceEntry", "Namespace"},
	Run: func(p *Pass) {
		for g, waypoint := range p.ofKind(result.Waypoint) {
			for _, svc := range waypoint.WaypointServices() {
				if svc.Resolution != mesh.ClientSideLB { // other clusters do not use EDS
					continue
				}
				p.reportWaypointsHiddenFromGateways(waypoint, svc)
				for _, c := range p.Causes.HiddenFromWaypoint(waypoint, svc) {
					p.Report(result.Finding{
						Object: c.Object, Field: c.Field, Symptom: "503 UH", Cause: sentence(c.Text),
						Message: fmt.Sprintf("%s is not visible to its waypoint", svc.Host),
						Fix:     p.Causes.Edits(&c, cause.Site{Proxy: waypoint, Host: svc.Host}),
					}, g)
				}
			}
		}
	},
}
