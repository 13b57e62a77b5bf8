package lint

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/tlssecret"
)

var tlsSecretMisplaced = &Rule{
	ID: "MA1042", Name: "tls-secret-misplaced", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Gateway", "Pod"},
	Run: func(p *Pass) {
		for _, m := range tlssecret.Misplaced(p.Ways.Network().Mesh) {
			source := refText(m.Source.Object)
			if m.MayBeManaged(p.inventory()) {
				p.NotJudged(m.Object, "%s is not in namespace %s, but an operator or an unrendered release might create Secret %s",
					source, m.Namespace, m.Secret())
				continue
			}
			p.Report(result.Finding{
				Object: m.Object, Field: m.Field, Symptom: "failed TLS handshakes", Message: "no manifest provides TLS Secret " + m.Secret(),
				Cause: m.Cause(source) + ".",
			})
		}
	},
}
