package lint

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

var listenerConflict = &Rule{
	ID: "MA3002", Name: "listener-conflict", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"ServiceEntry"},
	Run: func(p *Pass) {
		told := map[result.Ref]bool{} // several ports of an entry lose for one reason
		for _, e := range p.Conflicts {
			if e.Reason.Object.Kind != "ServiceEntry" || told[e.Reason.Object] {
				continue // headless Services of the same pods share their listeners
			}
			touched := p.conflicting(e.Subject, &e.Reason)
			if len(touched) == 0 {
				continue
			}
			other := p.capturingHost(e.Subject, touched[0])
			if other == "" && len(p.Proxy(touched[0]).View.ServicesByHost(e.Subject)) > 1 {
				continue // the host conflicts with another definition of itself, which leads to the same cluster
			}
			told[e.Reason.Object] = true
			p.Report(result.Finding{
				Object: e.Reason.Object, Field: "spec.addresses", Symptom: "wrong destination",
				Message: fmt.Sprintf("connections to %s are sent to %s", e.Subject, cmp.Or(other, "another host")),
				Cause:   sentence(e.Reason.Text) + " Give each ServiceEntry its own addresses, or enable DNS proxying.",
			}, touched...)
		}
	},
}

// capturingHost returns the host that receives a group's connections to another host, or "" if no trace shows one.
func (p *Pass) capturingHost(host string, g *result.Group) string {
	client := p.Proxy(g)
	if svc := p.Causes.Service(client, host); svc != nil && p.mayTrace() {
		for _, port := range svc.Ports {
			for _, e := range p.trace(&probe{Request: dataplane.Request{
				Source: p.Ways.Network().PodOf(client).Source(), Scheme: dataplane.SchemeOf(port.Protocol), Host: host, Port: port.Number,
			}}) {
				if other := e.Path.Backend().Host; other != "" && other != host {
					return other
				}
			}
		}
	}
	return ""
}

// conflicting are the groups in whose scope a conflict is.
func (p *Pass) conflicting(host string, why *result.Reason) (out []*result.Group) {
	for s := range p.scopes() {
		if slices.ContainsFunc(p.computed.TurnedAwayIn(s.ID), func(e scope.Exclusion) bool {
			return e.Subject == host && e.Reason.Rule == why.Rule && e.Reason.Object == why.Object
		}) && hasHost(s, host) {
			out = append(out, p.groups[s.ID]...)
		}
	}
	return out
}

// hasHost reports a cluster of a host.
func hasHost(s *result.Scope, host string) bool {
	for _, r := range s.Resources.CDS {
		if r.Service == host {
			return true
		}
	}
	return false
}
