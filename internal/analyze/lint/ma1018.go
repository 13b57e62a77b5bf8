package lint

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

var delegateLost = &Rule{
	ID: "MA1018", Name: "delegate-lost", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"VirtualService"},
	Run: func(p *Pass) {
		for view, vs := range p.written() {
			if len(vs.Dropped) == 0 {
				continue
			}
			touched := p.serving(view, vs)
			if len(touched) == 0 && !p.gatewaysElsewhere(view, vs) {
				continue
			}
			for _, d := range vs.Dropped {
				var delegate result.Ref
				if d.Missing != "" {
					delegate = result.Ref{Kind: "VirtualService", Namespace: d.Missing, Name: d.MissingName}
				}
				if !p.known(delegate) {
					p.NotJudged(vs.Ref(), "%s", d.Why)
					continue
				}
				reported := p.Report(result.Finding{
					Object: vs.Ref(), Field: d.Field, Symptom: "misrouted requests or 404 NR",
					Message: "istiod drops a route that is delegated to another VirtualService",
					Cause:   sentence(d.Why),
				}, touched...)
				reported.missing = missingObject(delegate)
			}
		}
	},
}

// serving are the proxies that have routes of a VirtualService, or would have them.
func (p *Pass) serving(view *mesh.View, vs *mesh.VirtualService) (out []*result.Group) {
	for g, proxy := range p.gateways() {
		if proxy.View == view && len(p.serversOf(proxy, vs)) > 0 {
			out = append(out, g)
		}
	}
	for g, proxy := range p.sidecars() {
		if proxy.View == view && p.isRoutedIn(vs, g.Namespace) && forSidecars(vs) {
			out = append(out, g)
		}
	}
	return out
}
