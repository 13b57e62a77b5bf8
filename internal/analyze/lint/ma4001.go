package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// For a TCP port of a headless service there is a listener for each pod (LDS-8).
var headlessListeners = &Rule{
	ID: "MA4001", Name: "headless-listeners", Severity: result.SeverityInfo, Since: "0.1.0",
	Needs: []string{"Service", "EndpointSlice"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			costs := p.weighScopes(view, result.Sidecar, listenerSums(func(r *result.Resource) string {
				if found := view.ServicesByHost(r.Service); len(found) > 0 && found[0].Kubernetes && found[0].Headless() {
					return r.Service
				}
				return ""
			}))
			for host, cost := range costs {
				p.Report(result.Finding{
					Object: view.ServicesByHost(host)[0].Ref, Field: "spec.clusterIP",
					Message: "headless TCP Service adds one listener per pod to each proxy",
					Cause:   fmt.Sprintf("The per-pod listeners make up %s.", cost) + suggestHint,
				}, cost.groups...)
			}
		}
	},
}
