package lint

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// A CA requests an HTTP-01 challenge on port 80 and follows redirects (RFC 8555, section 8.3).
var challengeUnreachable = &Rule{
	ID: "MA1040", Name: "acme-challenge-unreachable", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Gateway", "VirtualService", "Ingress", "HTTPRoute"},
	Run: func(p *Pass) {
		for r := range p.gatewayProbes {
			if r.Scheme != dataplane.HTTP || !strings.HasPrefix(r.Path, "/.well-known/acme-challenge") {
				continue
			}
			if !p.byPodAddress(p.Proxy(r.group)) { // otherwise the policy may be for a load balancer's address
				r.Source.Address = calls.Caller // a CA's addresses are not published, so no allowlist has them
			}
			solvers := r.vs.Spec.GetHttp()[r.route].GetRoute()
			end, why := follow.Worst(p.trace(&r)), ""
			if end.Path.Outcome.Reason == dataplane.RedirectedToHTTPS {
				r.Scheme, r.Port, why = dataplane.HTTPS, 443, "The gateway redirects the ACME challenge request to HTTPS. "
				end = follow.Worst(p.trace(&r))
			}
			backend := end.Path.Backend().Host
			switch outcome := end.Path.Outcome; {
			case len(solvers) == 0, outcome.Fate == dataplane.Unknown:
				continue
			case outcome.Reason == dataplane.DeniedByPolicy:
				why += "An AuthorizationPolicy denies " + r.url() + "."
			case backend == solvers[0].GetDestination().GetHost():
				continue
			case backend != "":
				why += "Another route sends " + r.url() + " to " + backend + "."
			default:
				why += "No route forwards " + r.url() + "."
			}
			object, field := r.vs.Route("http", r.route, "")
			p.Report(result.Finding{
				Object: object, Field: field, Cause: why, Symptom: "certificate issuance fails",
				Message: "ACME challenge for " + r.Host + " does not reach its HTTP-01 solver",
			}, r.group)
		}
	},
}
