package lint

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

var gatewayPortUnreachable = &Rule{
	ID: "MA1008", Name: "gateway-port-unreachable", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Service", "Pod"},
	Run: func(p *Pass) {
		for g, proxy := range p.gateways() {
			merged := p.merged(proxy)
			if merged == nil || proxy.ByAddress() {
				continue
			}
			for _, port := range merged.Ports {
				for _, server := range port.Servers {
					leads := func(t mesh.ServiceTarget) bool { return t.TargetPort == server.Port }
					if slices.ContainsFunc(proxy.Targets, leads) || server.Gateway.MadeOf != nil {
						continue
					}
					p.Report(result.Finding{
						Object: server.Gateway.Ref(), Field: server.Field() + ".port.number", Symptom: "connection refused",
						Fix:     []result.Fix{p.Causes.ExposeServer(proxy.Targets[0].Service, server, server.Port)},
						Message: fmt.Sprintf("no Service exposes port %d of gateway %s", server.Port, p.nameOf(g)),
						Cause:   fmt.Sprintf("%s has only these ports: %s.", refText(proxy.Targets[0].Service.Ref), portsOf(proxy.Targets)),
					}, g)
				}
			}
		}
	},
}

func portsOf(targets []mesh.ServiceTarget) string {
	text := ""
	for i, t := range targets {
		if i > 0 {
			text += ", "
		}
		text += fmt.Sprint(t.Port.Number)
	}
	return text
}
