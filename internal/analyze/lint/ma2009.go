package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

// Of several ServiceEntries of a host a proxy takes one, with the ports of those that are
// alike (SC-20).
var serviceEntryShadowed = &Rule{
	ID: "MA2009", Name: "serviceentry-shadowed", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"ServiceEntry"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			for _, svc := range view.Services {
				if svc.Entry == nil || len(view.ServicesByHost(svc.Host)) < 2 {
					continue
				}
				for _, port := range svc.Ports {
					p.lostPort(view, svc, port)
				}
			}
		}
	},
}

// lostPort tells of proxies that see a ServiceEntry, and lack a port of it as they take
// another one of the same host.
func (p *Pass) lostPort(view *mesh.View, loser *mesh.Service, port mesh.Port) {
	cluster := envoy.OutboundCluster(port.Number, "", loser.Host)
	for s, at := range p.scopes() {
		// Without a route to the missing cluster, requests pass through to their original address.
		if at.View != view || named(s.Resources.CDS, cluster) != nil || !p.leadsTo(s, cluster) {
			continue
		}
		taken := p.scoper(view).For(at).Service(loser.Host)
		if taken == nil || taken.Ref == loser.Ref || taken.Port(port.Number) != nil {
			continue
		}
		why := p.turnedAway(at, []string{loser.Host}, func(r *result.Reason) bool { return r.Object == loser.Ref })
		if why == nil || why.Word != "host-shadowed" {
			continue
		}
		f := result.Finding{
			Object: loser.Ref, Field: "spec.ports", Symptom: "503 NC",
			Fix: []result.Fix{{Object: taken.Ref, Field: "spec.ports",
				YAML: yamltext.Sprintf("- {name: %s, number: %d, protocol: %s}", port.Name, port.Number, port.Protocol)}},
			Message: fmt.Sprintf("port %d of %s is ignored because %s takes precedence", port.Number, loser.Host, refText(taken.Ref)),
			Cause:   "ServiceEntries for the same host are merged only if their exportTo, resolution, labels and selector are equal.",
		}
		if taken.Entry == nil {
			f.Cause = "A ServiceEntry cannot add ports to the host of a Kubernetes Service."
			f.Fix = []result.Fix{cause.AddPort(taken.Service, port.Name, port.Number)}
		}
		p.Report(f, p.groups[s.ID]...)
	}
}
