package lint

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
)

var meshSettingIgnored = &Rule{
	ID: "MA2024", Name: "mesh-setting-ignored", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"ConfigMap"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			for _, c := range view.IgnoredSettings() {
				p.Report(result.Finding{Object: c.Object, Field: c.Field, Message: "istiod ignores the setting " + c.Field, Cause: c.Text})
			}
		}
	},
}
