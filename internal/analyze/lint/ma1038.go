package lint

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

var serverFirstUndeclared = &Rule{
	ID: "MA1038", Name: "server-first-port-undeclared", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Service", "ServiceEntry"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			for _, svc := range view.Services {
				for i := range svc.Ports {
					port := &svc.Ports[i]
					if !dataplane.StallsOnDetection(view, svc, port) {
						continue
					}
					clients := slices.DeleteFunc(p.calling(envoy.OutboundCluster(port.Number, "", svc.Host)), func(g *result.Group) bool {
						if g.Kind == result.Waypoint {
							return svc.Kubernetes && svc.Headless()
						}
						return g.Kind != result.Sidecar ||
							dataplane.BypassesSidecar(p.Proxy(g), netip.AddrPortFrom(dataplane.FirstAddress(svc.VIPs), uint16(port.Number)))
					})
					if len(clients) == 0 {
						continue
					}
					fix := result.Fix{Object: svc.Ref, Field: fmt.Sprintf("spec.ports[%d]", i), YAML: "protocol: TCP"}
					if svc.Kubernetes {
						fix.YAML = "appProtocol: tcp"
					}
					p.Report(result.Finding{
						Object: svc.Ref, Field: fix.Field, Symptom: "connections hang", Fix: []result.Fix{fix},
						Message: fmt.Sprintf("port %d appears to serve %s, but is not declared as TCP", port.Number,
							dataplane.ServerFirstProtocol(svc, port)),
						Cause: "The proxy waits for client data to detect the protocol, while the client waits for the server's greeting.",
					}, clients...)
				}
			}
		}
	},
}
