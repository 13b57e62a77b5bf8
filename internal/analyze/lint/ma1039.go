package lint

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

var preflightDenied = &Rule{
	ID: "MA1039", Name: "cors-preflight-denied", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"AuthorizationPolicy", "VirtualService", "Gateway"},
	Run: func(p *Pass) {
		p.reportImpossibleOrigins()
		for r := range p.gatewayProbes {
			if r.vs == nil {
				continue
			}
			policy := r.vs.Spec.GetHttp()[r.route].GetCorsPolicy()
			if len(policy.GetAllowOrigins()) == 0 {
				continue
			}
			origin := literal(policy.GetAllowOrigins()[0])
			r.Method = http.MethodOptions
			r.Header = http.Header{"Origin": {cmp.Or(origin, "https://"+r.Host)}, "Access-Control-Request-Method": {http.MethodPost}}
			for _, e := range p.trace(&r) {
				if e.Path.Outcome.Reason == dataplane.NoRoute && excludesPreflight(r.vs.Spec.GetHttp()[r.route]) {
					object, field := r.vs.Route("http", r.route, "")
					p.Report(result.Finding{
						Object: object, Field: field, Message: "no route matches CORS preflight requests for " + r.Host, Symptom: "404 NR",
						Cause: "The route has a CORS policy, but the route requires a method or header that the browser's preflight OPTIONS request " +
							"does not have.",
					}, r.group)
				}
				if len(e.Rounds) == 1 && deniesOnlyPreflight(e.Last().Branch.Denial()) {
					object, _ := r.vs.Route("http", r.route, "")
					p.reportTraced(result.Finding{
						Message: "policy denies CORS preflight requests for " + r.Host, Symptom: "403",
						Cause: refText(object) + " has a CORS policy, so the gateway must allow preflight OPTIONS requests, " +
							"which browsers send without credentials.",
					}, &r, &e)
				}
			}
		}
	},
}

// deniesOnlyPreflight reports whether a denial depends on something that the actual request can have: a method, header or JWT.
func deniesOnlyPreflight(rules []calls.RuleResult) bool {
	return slices.ContainsFunc(rules, func(rule calls.RuleResult) bool {
		differing := 0
		for _, a := range rule.Attributes {
			if a.Key == "request.method" || strings.HasPrefix(a.Key, "request.auth.") || strings.HasPrefix(a.Key, "request.headers") {
				differing++
			}
		}
		return differing > 0 && (rule.Deny || differing == len(rule.Attributes))
	})
}

// excludesPreflight reports whether a route matches requests that need a preflight, but not the preflight itself.
func excludesPreflight(route *networking.HTTPRoute) bool {
	needed := false
	for _, m := range route.GetMatch() {
		method := m.GetMethod().GetExact()
		simple := (method == http.MethodGet || method == http.MethodHead) && len(route.GetCorsPolicy().GetAllowHeaders()) == 0
		excludes := method != "" && method != http.MethodOptions && !simple
		for name := range m.GetHeaders() {
			excludes = excludes || name == "authorization" || strings.HasPrefix(name, "x-") && !strings.HasPrefix(name, "x-forwarded-")
		}
		if !excludes && !simple || m.GetUri().GetRegex() != "" { // the probe's path is no example of a regular expression
			return false
		}
		needed = needed || excludes
	}
	return needed
}
