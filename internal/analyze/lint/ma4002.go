package lint

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

var namespaceUnscoped = &Rule{
	ID: "MA4002", Name: "namespace-unscoped", Severity: result.SeverityInfo, Since: "0.1.0",
	Needs: []string{"Sidecar", "Service"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			var segments xdslist.Segments[*result.Resource, map[string]int64]
			sum := func(list []*result.Resource) map[string]int64 { return bytesByNamespace(view, list) }
			costs := p.weighScopes(view, result.Sidecar, func(s *result.Scope) map[string]int64 {
				var others int64
				namespace := p.groups[s.ID][0].Namespace
				for _, list := range [][]*result.Resource{s.Resources.CDS, s.Resources.EDS, s.Resources.LDS} {
					if len(list) == 0 || !s.By.IsZero() {
						continue
					}
					for _, bytes := range segments.Of(list, sum) {
						others += bytes["*"] - bytes[namespace]
					}
				}
				return map[string]int64{"others": others}
			})
			if costs["others"] == nil {
				continue
			}
			object := result.Ref{Kind: "Namespace", Name: view.RootNamespace}
			if ns := view.Namespaces[view.RootNamespace]; ns != nil {
				object = ns.Ref()
			}
			subject := "Services"
			if slices.ContainsFunc(p.Mesh.Views, func(other *mesh.View) bool { return other.Revision != view.Revision }) {
				subject = "In revision " + view.Revision + ", services"
			}
			p.Report(result.Finding{
				Object:  object,
				Message: "proxies without a Sidecar resource receive the services of every namespace",
				Cause:   fmt.Sprintf("%s in other namespaces make up %s.", subject, costs["others"]) + suggestHint,
			}, costs["others"].groups...)
		}
	},
}

// bytesByNamespace adds up resources by the namespace of their service. "*" has the total.
func bytesByNamespace(view *mesh.View, list []*result.Resource) map[string]int64 {
	bytes := map[string]int64{}
	for _, r := range list {
		if services := view.ServicesByHost(r.Service); len(services) > 0 {
			bytes[services[0].Namespace] += r.Bytes
			bytes["*"] += r.Bytes
		}
	}
	return bytes
}
