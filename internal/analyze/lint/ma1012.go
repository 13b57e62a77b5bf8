package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

var hostReplaced = &Rule{
	ID: "MA1012", Name: "host-replaced", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Service", "ServiceEntry", "EndpointSlice"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			for _, svc := range view.Services {
				if others := view.ServicesByHost(svc.Host); len(others) > 1 && others[0] == svc {
					p.replaced(view, others)
				}
			}
		}
	},
}

// replaced looks for proxies that take one of several services of a host, and lack the
// endpoints of another.
func (p *Pass) replaced(view *mesh.View, all []*mesh.Service) {
	for _, loser := range all {
		for _, port := range loser.Ports {
			if len(view.EndpointsByPort(loser, port.Number)) == 0 {
				continue
			}
			cluster := envoy.OutboundCluster(port.Number, "", loser.Host)
			for s, proxy := range p.scopes() {
				if eds := named(s.Resources.EDS, cluster); eds == nil || eds.Endpoints > 0 || !p.leadsTo(s, cluster) {
					continue
				}
				at := p.scoper(proxy.View).For(proxy)
				if proxy.View != view || at.Service(loser.Host) == nil || at.Service(loser.Host).Ref == loser.Ref {
					continue
				}
				p.Report(result.Finding{
					Object: at.Service(loser.Host).Ref, Field: "spec.endpoints", Symptom: "503 UH",
					Message: fmt.Sprintf("port %d of %s has no endpoints", port.Number, loser.Host),
					Cause: fmt.Sprintf("This resource has no endpoints, but it overrides %s, which defines the same host and does have endpoints. "+
						"Delete this resource or change its host.", refText(loser.Ref)),
				}, p.groups[s.ID]...)
			}
		}
	}
}
