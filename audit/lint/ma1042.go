package lint

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/tlssecret"
)

var tlsSecretMisplaced = &Rule{
	ID: "MA1042", Name: "tls-secret-misplaced", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Gateway", "Pod"},
	Run: func(p *Pass) {
		for _, m := range tlssecret.Misplaced(p.Ways.Network().Mesh) {
			f := result.Finding{
				Object: m.Object, Field: m.Field, Symptom: "failed TLS handshakes", Message: "no manifest provides TLS Secret " + m.Secret(),
			}
			switch source := refText(m.Source.Object); {
			case m.Source.Secret != m.Name:
				f.Cause = fmt.Sprintf("%s provides the similarly named Secret %s. Use the same name in both resources.", source, m.Source.Secret)
			case p.inventory().Managed(m.Namespace):
				p.NotJudged(m.Object, "%s is not in namespace %s, but an operator or an unrendered release might create Secret %s",
					source, m.Namespace, m.Secret())
				continue
			default:
				f.Cause = fmt.Sprintf("%s provides the Secret in namespace %s, but the proxy reads it from namespace %s. Create the Secret there.",
					source, m.Source.Object.Namespace, m.Namespace)
			}
			p.Report(f)
		}
	},
}
