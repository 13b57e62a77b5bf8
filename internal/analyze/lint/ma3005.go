package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

var gatewayTakesForeignPods = &Rule{
	ID: "MA3005", Name: "gateway-takes-foreign-pods", Severity: result.SeverityInfo, Since: "0.1.0",
	Needs: []string{"Gateway", "Pod"},
	Run: func(p *Pass) {
		type place struct{ gateway, namespace string }
		at := map[place]bool{} // namespaces whose gateway pods a Gateway selects
		for _, proxy := range p.gateways() {
			if merged := p.merged(proxy); merged != nil {
				for _, name := range merged.Names {
					at[place{name, proxy.Namespace}] = true
				}
			}
		}
		for g, proxy := range p.gateways() {
			merged := p.merged(proxy)
			if merged == nil {
				continue
			}
			for _, port := range merged.Ports {
				for _, s := range port.Servers {
					// Who has no pods of their own means those of others.
					if s.Gateway.MadeOf != nil || s.Gateway.Namespace == proxy.Namespace || !at[place{s.GatewayName(), s.Gateway.Namespace}] {
						continue
					}
					p.Report(result.Finding{
						Object: s.Gateway.Ref(), Field: "spec.selector",
						Message: fmt.Sprintf("Gateway also selects pods in namespace %s", proxy.Namespace),
						Cause: "A Gateway's selector matches pods in all namespaces. Gateway pods outside this Gateway's namespace " +
							"therefore also expose its ports and hosts.",
					}, g)
				}
			}
		}
	},
}
