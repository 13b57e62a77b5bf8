package cause_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// whyDenied traces a request from web to cart, because a denial is explained from the request's attributes.
func whyDenied(f fixture) []result.Cause {
	target, err := explain.ParseTarget("http://cart.shop/admin")
	if err != nil {
		f.t.Fatal(err)
	}
	answer, err := explain.Call(f.mesh, "front", f.proxy("web").Name, explain.Question{Target: target, NoFix: true})
	if err != nil {
		f.t.Fatal(err)
	}
	return answer.Why
}

func policy(spec ...string) string { return object("AuthorizationPolicy", "shop/a", spec...) }

const (
	deny      = "action: DENY"
	onlyPost  = "rules: [{to: [{operation: {methods: [POST]}}]}]"
	firstRule = "AuthorizationPolicy a spec.rules[0]: "
)

func TestDeniedBySidecar(t *testing.T) {
	tcp, custom := shopWith("name: http", "name: tcp"), policy("action: CUSTOM, provider: {name: opa}, rules: [{}]")
	checkCauses(t, whyDenied, []row{
		{"allowed", shop + policy("rules: [{}]"), "AuthorizationPolicy a spec.rules: allows the request"},
		{"no rules", shop + policy(), "AuthorizationPolicy a spec.rules: has no rules"},
		{"method", shop + policy(onlyPost), firstRule + `request.method is "GET" (rule has methods: [POST])`},
		{"JWT", shop + policy("rules: [{from: [{source: {requestPrincipals: ['*']}}]}]"), firstRule +
			"no verified JWT; : no RequestAuthentication"},
		{"credential", shop + policy("rules: [{when: [{key: 'request.headers[x-token]', values: [hunter2]}]}]"), firstRule + "values: [RE~"},
		{"deny all", shop + policy(deny, "rules: [{}]"), firstRule + "DENY rule matches all traffic"},
		{"negated", shop + policy(deny, "rules: [{to: [{operation: {notPaths: [/]}}]}]"), firstRule + "(rule has notPaths: [/])"},
		{"DENY on TCP", tcp + policy(deny, onlyPost), firstRule + "ignored on TCP"},
		{"ALLOW on TCP", tcp + policy(onlyPost), "AuthorizationPolicy a spec.rules: skipped on TCP"},
		{"unknown provider", shop + custom + meshtest.MeshConfig(""),
			"AuthorizationPolicy a spec.provider: opa; ConfigMap istio extensionProviders"},
		{"two providers", shop + custom + object("AuthorizationPolicy", "shop/b", "action: CUSTOM, provider: {name: sso}, rules: [{}]"),
			"AuthorizationPolicy a spec.provider: (opa, sso); AuthorizationPolicy b spec.provider"},
	})
}

func TestDeniedByZtunnel(t *testing.T) {
	checkCauses(t, whyDenied, []row{
		{"no rules", ambientShop + policy(), "AuthorizationPolicy a spec.rules: has no rules"},
		{"port", ambientShop + policy("rules: [{to: [{operation: {ports: ['80']}}]}]"), firstRule + `"8080" (rule has ports: [80])`},
		{"HTTP in ALLOW", ambientShop + policy(onlyPost), firstRule + "(methods), so this ALLOW rule allows no"},
		{"only HTTP in DENY", ambientShop + policy(deny, onlyPost), firstRule + "(methods), so this DENY rule denies every connection"},
		{"trust domain in ALLOW", ambientShop + policy("rules: [{from: [{source: {trustDomains: ['*.local']}}]}]"),
			firstRule + "cannot enforce trustDomains as written, so this ALLOW rule allows no"},
		{"HTTP and a port in DENY", ambientShop + policy(deny, "rules: [{to: [{operation: {methods: [POST], ports: ['8080']}}]}]"),
			firstRule + "DENY rule matches; " + firstRule + "denies every connection"},
	})
}

func TestBlocked(t *testing.T) {
	policies := []result.Ref{{Kind: "NetworkPolicy", Name: "a"}}
	for want, block := range map[string]dataplane.Block{
		"spec.ingress: no rule allows": {Port: 80, Decision: netpol.Decision{Verdict: netpol.Denied}},
		"spec.egress: HBONE":           {Port: 15008, Decision: netpol.Decision{Verdict: netpol.Denied, Egress: true}},
		"spec.ingress: depends on":     {Port: 80, Decision: netpol.Decision{Verdict: netpol.Unknown}},
	} {
		block.Policies = policies
		compareCauses(t, cause.Blocked(&block), "NetworkPolicy a "+want)
	}
}
