package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

var protocolsDisagree = &Rule{
	ID: "MA1041", Name: "target-port-protocol-conflict", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Service", "Pod"},
	Run: func(p *Pass) {
		reported := map[[2]result.Ref]bool{}
		for _, view := range p.Mesh.Views {
			for _, proxy := range view.Proxies {
				for _, web := range proxy.Targets {
					if proxy.Kind != mesh.SidecarProxy || !web.Port.Protocol.IsHTTP() || proxy.Pod.Placeholder() {
						continue
					}
					for _, other := range proxy.Targets {
						protocol := other.Port.Protocol // a TCP port can carry HTTP
						if other.TargetPort != web.TargetPort || protocol.IsHTTP() || protocol.IsAuto() || protocol == mesh.UDP || protocol == mesh.TCP {
							continue
						}
						if pair := [2]result.Ref{web.Service.Ref, other.Service.Ref}; pair[0] != pair[1] && !reported[pair] {
							reported[pair] = true
							p.Report(result.Finding{
								Object: pair[0], Field: "spec.ports",
								Message: fmt.Sprintf("target port %d is declared as both %s and %s", web.TargetPort, web.Port.Protocol, protocol),
								Cause: fmt.Sprintf("%s declares %s for the same pods. Their sidecars use only one of the two protocols.",
									refText(pair[1]), protocol),
							})
						}
					}
				}
			}
		}
	},
}
