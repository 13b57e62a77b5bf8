package lint

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/ignore"
)

var annotationAcceptsNothing = &Rule{
	ID: "MA2018", Name: "annotation-accepts-nothing", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{},
	Run: func(p *Pass) {
		for _, table := range p.Mesh.Snapshot.Tables() {
			for m := range table.All() {
				text, has := m.Annotations[result.IgnoreAnnotation]
				if !has {
					continue
				}
				f := result.Finding{Object: m.Ref(), Field: "metadata.annotations[" + result.IgnoreAnnotation + "]"}
				rules, unknown := accepted(text, p.find)
				entries := ignore.Parse(text)
				hasTraffic := slices.ContainsFunc(entries, func(e ignore.Entry) bool { return e.Client != "" })
				switch {
				case len(unknown) > 0:
					f.Message = "mesh-audit/ignore annotation refers to unknown rule " + strings.Join(unknown, ", ")
				case slices.ContainsFunc(entries, func(e ignore.Entry) bool { return e.Invalid }):
					f.Message = `mesh-audit/ignore entry for a client must have the form "` + ignore.TrafficForm + `"`
				case hasTraffic && m.Kind != "Sidecar":
					f.Message = "mesh-audit/ignore entry for a client applies only on the client's Sidecar"
				case len(rules) == 0 && !hasTraffic:
					f.Message = `mesh-audit/ignore annotation must have the form "RULE: REASON"`
				default:
					continue
				}
				p.Report(f)
			}
		}
	},
}
