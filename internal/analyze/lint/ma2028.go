package lint

import "github.com/mesh-audit/mesh-audit/audit/result"

var exportToEmpty = &Rule{
	ID: "MA2028", Name: "exportto-empty", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Service"},
	Run: func(p *Pass) {
		const annotation = "networking.istio.io/exportTo"
		for _, view := range p.Mesh.Views {
			for _, svc := range view.Services {
				value, isSet := svc.Annotations[annotation]
				if !svc.Kubernetes || !isSet || value != "" {
					continue
				}
				p.Report(result.Finding{
					Object: svc.Ref, Field: "metadata.annotations[" + annotation + "]",
					Message: "the exportTo annotation is empty, so it does not hide the Service",
					Cause:   "YAML reads an unquoted ~ as null. If the Service should stay visible, remove the annotation instead.",
					Fix:     []result.Fix{{Object: svc.Ref, Field: "metadata.annotations", YAML: annotation + `: "~"`}},
				})
			}
		}
	},
}
