package coverage

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/tlssecret"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// checkTLSSecrets reports the certificates that the manifests stop providing. This is no definite failure: something else
// might create the Secret, and cert-manager by default keeps the Secret of a deleted Certificate.
func (c *Comparison) checkTLSSecrets() {
	describe := func(ref result.Ref) string {
		kind, _, _ := strings.Cut(ref.Kind, ".")
		return kind + " " + ref.Namespace + "/" + ref.Name
	}
	for _, lost := range tlssecret.Lost(c.Base.Mesh, c.Head.Mesh) {
		if lost.Gateway != nil && !c.Selects(c.Head.PodOf(lost.Gateway)) {
			continue
		}
		gap := effect.Unknown("tls-secret-removed", lost.Object,
			effect.Problem("no manifest provides TLS Secret %s after this change.", lost.Secret()).
				Explain("The certificate came from %s, and TLS handshakes fail once the Secret is missing or expired.",
					describe(lost.Source.Object)).
				Next("Provide the Secret, or check that something else does."))
		if lost.Host != "" {
			gap = effect.Unknown("certificate-host-removed", lost.Object,
				effect.Problem("%s no longer covers %s, so clients that verify the certificate will reject it.",
					describe(lost.Source.Object), lost.Host).
					Next("Add the host to spec.dnsNames, or remove its routes."))
		}
		gap.Field = lost.Field
		c.gaps.Add(effect.Bind(gap))
	}
}
