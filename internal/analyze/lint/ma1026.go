package lint

import (
	"fmt"
	"slices"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Only a RequestAuthentication has a proxy read tokens: without one no request has a principal
// or claims (Istio pilot/pkg/security/authn).
var tokenNotChecked = &Rule{
	ID: "MA1026", Name: "token-not-checked", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"AuthorizationPolicy", "RequestAuthentication", "Pod"},
	Run: func(p *Pass) {
		for view, policy := range p.enforced() {
			for i, rule := range policy.Spec.GetRules() {
				what, fits := ofToken(rule)
				denies := policy.Spec.GetAction() == security.AuthorizationPolicy_DENY
				if what == "" || denies != fits {
					continue
				}
				var read []string // issuers whose tokens the proxies read, though not those that the rule allows
				touched := slices.DeleteFunc(p.guarded(view, policy, result.Sidecar, result.Router, result.Waypoint), func(g *result.Group) bool {
					issuers := issuersFor(p.Proxy(g))
					if len(issuers) > 0 && (what != "requestPrincipals" || slices.ContainsFunc(issuers, func(issuer string) bool { return allowsIssuer(rule, issuer) })) {
						return true
					}
					read = issuers
					return false
				})
				switch {
				case len(touched) == 0:
				case !p.whole() && len(view.Policies.RequestAuthentications) == 0:
					p.NotJudged(policy.Ref(), "the policy uses %s, but the input has no RequestAuthentication", what)
				default:
					f := result.Finding{Object: policy.Ref(), Field: fmt.Sprintf("spec.rules[%d]", i), Symptom: "403"}
					f.Message = fmt.Sprintf("ALLOW rule that uses %s never matches", what)
					f.Cause = "No RequestAuthentication applies to the selected workloads, so their proxies do not read JWTs."
					if len(read) > 0 {
						f.Cause = fmt.Sprintf(
							"The AuthorizationPolicy rule requires a JWT issuer that is not configured for the selected workloads. Configured issuers: %s.",
							strings.Join(read, ", "))
					}
					if denies {
						f.Message = fmt.Sprintf("DENY rule that uses %s also denies requests with a valid JWT", what)
					}
					p.Report(f, touched...).related = readersInAnyNamespace(p.Proxy(touched[0]))
				}
			}
		}
	},
}

// readers are the policies by which a proxy reads tokens.
func readers(proxy *mesh.Proxy) (out []*snapshot.Config[*security.RequestAuthentication]) {
	for _, r := range proxy.View.Policies.RequestAuthentications {
		if cause.Selects(r, proxy) {
			out = append(out, r)
		}
	}
	return out
}

// readersInAnyNamespace returns the RequestAuthentications whose selector matches a proxy's labels.
func readersInAnyNamespace(proxy *mesh.Proxy) (policies []result.Ref) {
	for _, r := range proxy.View.Policies.RequestAuthentications {
		if includes(proxy.Pod.Labels, r.Spec.GetSelector().GetMatchLabels()) {
			policies = append(policies, r.Ref())
		}
	}
	return policies
}

// issuersFor are those whose tokens a proxy reads.
func issuersFor(proxy *mesh.Proxy) (out []string) {
	for _, r := range readers(proxy) {
		for _, rule := range r.Spec.GetJwtRules() {
			out = append(out, rule.GetIssuer())
		}
	}
	return out
}

// allowsIssuer reports that some token of an issuer has a principal, ISSUER/SUBJECT, that a rule names.
func allowsIssuer(rule *security.Rule, issuer string) bool {
	return slices.ContainsFunc(rule.GetFrom(), func(from *security.Rule_From) bool {
		return slices.ContainsFunc(from.GetSource().GetRequestPrincipals(), func(value string) bool {
			start, open := strings.CutSuffix(value, "*")
			return strings.HasPrefix(value, "*") || strings.HasPrefix(start, issuer+"/") || open && strings.HasPrefix(issuer+"/", start)
		})
	})
}

// ofToken is a condition of a rule on tokens that decides on all calls; fits: one without a
// token meets it.
func ofToken(rule *security.Rule) (what string, fits bool) {
	with := func(has func(*security.Source) []string) bool {
		return len(rule.GetFrom()) > 0 && !slices.ContainsFunc(rule.GetFrom(), func(from *security.Rule_From) bool { return len(has(from.GetSource())) == 0 })
	}
	if with((*security.Source).GetRequestPrincipals) {
		return "requestPrincipals", false
	}
	for _, when := range rule.GetWhen() {
		if strings.HasPrefix(when.GetKey(), "request.auth.") {
			return when.GetKey(), len(when.GetValues()) == 0
		}
	}
	if with((*security.Source).GetNotRequestPrincipals) {
		return "notRequestPrincipals", true
	}
	return "", false
}
