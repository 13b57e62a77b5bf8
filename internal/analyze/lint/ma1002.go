package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
)

var routeToHiddenService = &Rule{
	ID: "MA1002", Name: "route-to-hidden-service", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Service", "ServiceEntry", "Sidecar"},
	Run: func(p *Pass) {
		for _, d := range p.deadEnds() {
			c := d.causes[0]
			switch c.Word {
			case cause.UnknownHost, cause.UnknownPort, cause.UnknownSubset, cause.NoEndpoint, cause.Distributed:
				continue
			}
			if c.Object.IsZero() { // a default of the mesh config
				if found := p.Proxy(d.groups[0]).View.ServicesByHost(d.Host); len(found) > 0 {
					c.Object = found[0].Ref
				}
			}
			p.reportDeadEnd(result.Finding{
				Object: c.Object, Field: c.Field, Symptom: symptom(d.outcome),
				Message: fmt.Sprintf("route destination %s is not visible to its clients", d),
				Cause:   fmt.Sprintf("%s routes to this service. %s", refText(d.route), sentence(c.Text)),
			}, d, d.groups...)
		}
	},
}
