package lint

import (
	"cmp"
	"fmt"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// Browsers reuse an HTTP/2 connection for every host that its certificate covers (RFC 9113, section 9.1.1), but the SNI of the first
// host has already selected the server and its routes.
var serversShareCertificate = &Rule{
	ID: "MA3012", Name: "servers-share-certificate", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Gateway", "VirtualService", "HTTPRoute"},
	Run: func(p *Pass) {
		type certificate struct {
			gateway *result.Group
			port    int
			name    string
		}
		first, checked := map[certificate]probe{}, map[*scope.Server]bool{}
		for r := range p.gatewayProbes {
			tls := r.server.Spec.GetTls()
			key := certificate{r.group, r.Port, cmp.Or(tls.GetCredentialName(), tls.GetServerCertificate())}
			if r.Scheme != dataplane.HTTPS || tls.GetMode() != networking.ServerTLSSettings_SIMPLE || key.name == "" || checked[r.server] {
				continue
			}
			checked[r.server] = true
			other, shared := first[key]
			if !shared {
				first[key] = r
				continue
			}
			reused := r
			reused.SNI = other.Host
			if follow.Worst(p.trace(&reused)).Path.Outcome.Reason != dataplane.NoRoute ||
				follow.Worst(p.trace(&r)).Path.Outcome.Reason == dataplane.NoRoute {
				continue
			}
			p.Report(result.Finding{
				Object: r.server.Gateway.Ref(), Field: r.server.Field() + ".tls", Symptom: "intermittent 404 NR in browsers",
				Message: fmt.Sprintf("%s and %s use the same certificate on separate servers", r.hostPattern(), other.hostPattern()),
				Cause: fmt.Sprintf("A browser reuses its HTTP/2 connection to %s for %s, and that connection's server has no routes for it. "+
					"Use one server for both hosts, or a separate certificate for each.", other.hostPattern(), r.hostPattern()),
			}, r.group)
		}
	},
}
