package lint

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/follow"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
)

// Envoy selects one virtual host, the most specific, and never falls back to another.
var wildcardPathsHidden = &Rule{
	ID: "MA2022", Name: "wildcard-paths-hidden", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"VirtualService", "HTTPRoute", "Gateway"},
	Run: func(p *Pass) {
		var wildcards, specific []probe
		for r := range p.gatewayProbes {
			switch {
			case r.vs == nil:
			case r.wildcard && r.Path != "/": // a wildcard's default route is meant to be overridden
				wildcards = append(wildcards, r)
			case !r.wildcard && r.route == 0:
				specific = append(specific, r)
			}
		}
		told := map[[2]*mesh.VirtualService]bool{}
		for _, w := range wildcards {
			for _, r := range specific {
				pair := [2]*mesh.VirtualService{w.vs, r.vs}
				if told[pair] || r.group != w.group || r.Port != w.Port || !strings.HasSuffix(r.Host, strings.TrimPrefix(w.Host, calls.Anything)) {
					continue
				}
				if r.Path = w.Path; w.vs == r.vs || follow.Worst(p.trace(&r)).Path.Outcome.Reason != dataplane.NoRoute {
					continue
				}
				told[pair] = true
				hidden, _ := w.vs.Route("http", w.route, "")
				p.Report(result.Finding{
					Object: r.vs.Ref(), Field: r.vs.Field("spec.hosts"), Symptom: "404 NR",
					Message: "host " + r.Host + " hides the wildcard routes of " + refText(hidden),
					Cause:   "Envoy uses only the routes of the most specific host, so " + r.url() + " has no route.",
				}, r.group)
			}
		}
	},
}
