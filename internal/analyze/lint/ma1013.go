package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

var headlessTargetPort = &Rule{
	ID: "MA1013", Name: "headless-target-port", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Service", "EndpointSlice"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			for _, svc := range view.Services {
				if !svc.Kubernetes || !svc.Headless() {
					continue
				}
				for i, port := range svc.Ports {
					rows := view.EndpointsByPort(svc, port.Number)
					if len(rows) == 0 || rows[0].Port == port.Number {
						continue
					}
					touched := p.calling(envoy.OutboundCluster(port.Number, "", svc.Host))
					if len(touched) == 0 {
						continue
					}
					p.Report(result.Finding{
						Object: svc.Ref, Field: "spec.ports", Symptom: "connection refused",
						Fix:     []result.Fix{{Object: svc.Ref, Field: fmt.Sprintf("spec.ports[%d]", i), YAML: fmt.Sprintf("port: %d", rows[0].Port)}},
						Message: fmt.Sprintf("headless Service port %d differs from target port %d", port.Number, rows[0].Port),
						Cause:   "Clients of a headless Service connect directly to its pods, so the Service port is not translated to the target port.",
					}, touched...)
				}
			}
		}
	},
}
