package lint

import (
	"fmt"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/sent"
)

var egressPortShadows = &Rule{
	ID: "MA3006", Name: "egress-port-shadows", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Sidecar", "Service"},
	Run: func(p *Pass) {
		done := map[string]bool{} // scopes
		for g, proxy := range p.sidecars() {
			s := p.Audit.ScopeByID(g.Scope)
			if done[s.ID] || s.By.IsZero() || !p.hasEgressPort(s.By) {
				continue
			}
			done[s.ID] = true
			var hosts []string
			var why result.Reason
			for _, e := range sent.TurnedAway(proxy, func(string) bool { return true }) {
				if e.Reason.Rule == "RDS-3" {
					hosts, why = append(hosts, e.Subject), e.Reason
				}
			}
			if len(hosts) > 0 {
				p.Report(result.Finding{
					Object: why.Object, Field: why.Field,
					Message: fmt.Sprintf("a port-specific Sidecar egress listener removes the routes for %s", strings.Join(hosts, ", ")),
					Cause:   sentence(why.Text),
				}, p.groups[s.ID]...)
			}
		}
	},
}

// hasEgressPort reports a Sidecar with an egress listener for one port.
func (p *Pass) hasEgressPort(ref result.Ref) bool {
	for _, view := range p.Mesh.Views {
		for _, s := range view.Sidecars {
			if s.Ref() != ref {
				continue
			}
			for _, l := range s.Spec.GetEgress() {
				if l.GetPort() != nil {
					return true
				}
			}
		}
	}
	return false
}
