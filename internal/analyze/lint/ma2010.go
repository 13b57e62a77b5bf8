package lint

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

type namespace = snapshot.Namespace

var exportToUnknownNamespace = &Rule{
	ID: "MA2010", Name: "exportto-unknown-namespace", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Namespace"},
	Run: func(p *Pass) {
		check := func(object result.Ref, field string, exportTo []string) {
			for _, name := range exportTo {
				known := slices.Contains([]string{".", "*", "~", ""}, name) || slices.ContainsFunc(p.Mesh.Snapshot.Namespaces, func(n namespace) bool { return n.Name == name })
				switch {
				case known:
				case !p.known(result.Ref{Kind: "Namespace", Name: name}):
					p.NotJudged(object, "exportTo refers to namespace %s, which is not in the input", name)
				default:
					f := result.Finding{Object: object, Field: field, Message: fmt.Sprintf("exportTo refers to unknown namespace %s", name)}
					if meant := p.alike(result.Ref{Kind: "Namespace", Name: name}); meant != nil && !slices.Contains(exportTo, meant.Name) {
						f.Cause += didYouMean(meant.Name)
						if field == "spec.exportTo" {
							f.Fix = []result.Fix{{Object: object, Field: "spec", YAML: "exportTo: " + list(exportTo, name, meant.Name)}}
						}
					}
					p.Report(f)
				}
			}
		}
		for _, vs := range p.written() {
			check(vs.Ref(), "spec.exportTo", vs.Spec.GetExportTo())
		}
		for _, view := range p.Mesh.Views {
			for _, s := range view.Services {
				field := "spec.exportTo"
				if s.Kubernetes {
					field = "metadata.annotations[networking.istio.io/exportTo]"
				}
				check(s.Ref, field, s.ExportTo)
			}
			for _, rule := range view.DestinationRules {
				if rule.MadeOf == nil {
					check(rule.Ref(), "spec.exportTo", rule.Spec.GetExportTo())
				}
			}
		}
	},
}
