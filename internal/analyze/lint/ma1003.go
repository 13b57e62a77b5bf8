package lint

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

var routeToUnknownDestination = &Rule{
	ID: "MA1003", Name: "route-to-unknown-destination", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Service", "ServiceEntry"},
	Run: func(p *Pass) {
		for _, d := range p.deadEnds() {
			c := d.causes[0]
			lacksEntry := c.Word == cause.UnknownHost && p.probablyLacksEntry(d.Host)
			if c.Word == cause.UnknownHost && !p.holds(d.Host) && !lacksEntry {
				p.NotJudged(d.route, "route destination %s is not defined in the input", d.Host)
				continue
			}
			to := p.destinationOf(d)
			f := result.Finding{Object: to.object, Field: to.field, Symptom: symptom(d.outcome), Fix: p.otherHosts(d, to)}
			switch {
			case lacksEntry:
				describeMissingEntry(&f, d.Host)
			case c.Word == cause.UnknownHost:
				f.Message = "no Service or ServiceEntry defines " + d.Host
			case c.Word != cause.UnknownPort:
				continue
			case to.port:
				f.Message = fmt.Sprintf("route destination %s has no port %d", d.Host, d.Port)
				f.Cause = definedPorts(p.Proxy(d.groups[0]).View, d.Host, c.Object)
			default:
				f.Message = fmt.Sprintf("route destination %s has no port %d", d.Host, d.Port)
				f.Cause = fmt.Sprintf("The route specifies no destination port, so Envoy uses the port that the client connected to. %s",
					definedPorts(p.Proxy(d.groups[0]).View, d.Host, c.Object))
			}
			reported := p.reportDeadEnd(f, d, d.groups...)
			if c.Word == cause.UnknownHost {
				reported.missing = missingHost(d.Host)
			}
		}
		for a := range p.aims() {
			f := result.Finding{Object: a.at.object, Field: a.at.field}
			found := a.view.ServicesByHost(a.GetHost())
			switch {
			case len(found) == 0 && p.probablyLacksEntry(a.GetHost()):
				describeMissingEntry(&f, a.GetHost())
			case len(found) == 0 && !p.holds(a.GetHost()):
				p.NotJudged(a.at.object, "route destination %s is not defined in the input", a.GetHost())
				continue
			case len(found) == 0:
				f.Message, f.Fix = "no Service or ServiceEntry defines "+a.GetHost(), a.at.hosts(a.view, a.GetHost())
			case a.at.port && !slices.ContainsFunc(found, func(s *mesh.Service) bool { return s.Port(int(a.GetPort().GetNumber())) != nil }):
				f.Message = fmt.Sprintf("route destination %s has no port %d", a.GetHost(), a.GetPort().GetNumber())
				f.Cause = definedPorts(a.view, a.GetHost(), found[0].Ref)
			default:
				continue
			}
			reported := p.Report(f)
			if len(found) == 0 {
				reported.missing = missingHost(a.GetHost())
			}
		}
		for m := range p.mirrors() { // nobody notices
			switch {
			case len(m.view.ServicesByHost(m.GetHost())) > 0:
			case !p.holds(m.GetHost()):
				p.NotJudged(m.object, "mirror destination %s is not defined in the input", m.GetHost())
			default:
				f := result.Finding{
					Severity: result.SeverityWarning, Object: m.object, Field: m.field,
					Message: fmt.Sprintf("requests mirrored to %s are dropped", m.GetHost()),
					Cause:   "No Service or ServiceEntry defines this host.",
				}
				if meant := m.view.Nearest(m.GetHost()); meant != "" {
					f.Fix = []result.Fix{{Object: m.object, Field: m.field, YAML: yamltext.Sprintf("host: %s", meant)}}
				}
				p.Report(f).missing = missingHost(m.GetHost())
			}
		}
	},
}

func describeMissingEntry(f *result.Finding, host string) {
	f.Message = "no ServiceEntry in the input defines " + host
	f.Cause = "A route cannot use an external host without one."
}
