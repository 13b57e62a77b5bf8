package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/plugin"
)

// logon takes tokens of an issuer at edge's gateway.
const logon = "{selector: {matchLabels: {app: gateway}}, jwtRules: [{issuer: me, audiences: [shop], fromHeaders: [{name: x-token}], jwks: '{\"keys\": [{\"kty\": \"oct\", \"k\": \"YQ\"}]}'}]}"

// gate is edge with a policy for its gateway, whose route leads to a subset or not.
func gate(policies, subset string) string {
	return edge + policy("RequestAuthentication", "logon", logon) + policies +
		routed("one", "a.example.com", "{match: [{uri: {prefix: /shop}}], route: [{destination: {host: info, port: {number: 80}"+subset+"}}]}")
}

func atGateway(action, rule string) string {
	return policy("AuthorizationPolicy", "gate", "{selector: {matchLabels: {app: gateway}}, action: "+action+", rules: [{"+rule+"}]}")
}

// TestDiffAdmitted: what breaks for those whom policies let in is told by a call that they let in.
func TestDiffAdmitted(t *testing.T) {
	const (
		gone   = ", subset: gone"
		breaks = `GET http://a\.example\.com/shop%s at gateway \S+ .*routed to info\S+ → 503 NC because VirtualService web/one`
		token  = ` -H 'X-Token: {"aud":"shop",%s"iss":"me","sub":"x"}'`
	)
	broken := func(headers string) string { return strings.Replace(breaks, "%s", headers, 1) }
	withToken := func(claims string) string { return strings.Replace(token, "%s", claims, 1) }
	for name, c := range map[string]struct{ action, rule, want string }{
		"nobody without a token":  {"DENY", "from: [{source: {notRequestPrincipals: ['*']}}]", broken(withToken(""))},
		"a token":                 {"ALLOW", "from: [{source: {requestPrincipals: ['*']}}]", broken(withToken(""))},
		"a token of an issuer":    {"ALLOW", "from: [{source: {requestPrincipals: ['me/*']}}]", broken(withToken(""))},
		"a claim":                 {"ALLOW", "when: [{key: 'request.auth.claims[group]', values: [staff]}]", broken(withToken(`"group":"staff",`))},
		"the client's address":    {"ALLOW", "from: [{source: {ipBlocks: [203.0.113.0/24]}}]", broken(" --client 203.0.113.0")},
		"the address before":      {"ALLOW", "from: [{source: {remoteIpBlocks: [203.0.113.0/24]}}]", broken(" --client 203.0.113.0")},
		"no address but some":     {"DENY", "from: [{source: {notRemoteIpBlocks: [203.0.113.0/24]}}]", broken(" --client 203.0.113.0")},
		"a header":                {"ALLOW", "when: [{key: 'request.headers[x-key]', values: [blue]}]", broken(" -H 'X-Key: blue'")},
		"a method and two things": {"ALLOW", "to: [{operation: {methods: [PUT], hosts: [a.example.com]}}], from: [{source: {requestPrincipals: ['*'], ipBlocks: [203.0.113.7]}}]", strings.Replace(broken(withToken("")+" --client 203.0.113.7"), "GET", "PUT", 1)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			gated(t, gate(atGateway(c.action, c.rule), ""), gate(atGateway(c.action, c.rule), gone), c.want)
		})
	}
}

// served is edge with a policy for info, and its route.
func served(spec string) string {
	return edge + policy("AuthorizationPolicy", "info", "{selector: {matchLabels: {app: info}}, "+spec+"}") + routed("one", "a.example.com", toInfo)
}

// TestDiffRefused: policies, or what they judge by, change for calls that they let in.
func TestDiffRefused(t *testing.T) {
	var (
		asked   = gate(atGateway("DENY", "from: [{source: {notRequestPrincipals: ['*']}}]"), "")
		token   = `GET http://a\.example\.com/shop -H 'X-Token: {"aud":"shop","iss":"me","sub":"x"}' at gateway \S+ .* `
		leading = edge + routed("one", "a.example.com", "{route: [{destination: {host: info, port: {number: 90}}}]}")
		readers = served("rules: [{to: [{operation: {methods: [GET], paths: ['/*']}}]}]")
		handed  = edge + other + routed("one", "a.example.com", "{match: [{uri: {prefix: /other}}], route: [{destination: {host: other, port: {number: 80}}}]}, "+onlyPath) +
			policy("RequestAuthentication", "logon", "{selector: {matchLabels: {app: gateway}}, jwtRules: [{issuer: me, jwks: '{\"keys\": [{\"kty\": \"oct\", \"k\": \"YQ\"}]}', forwardOriginalToken: true, outputClaimToHeaders: [{header: x-user, claim: sub}]}]}")
		tokened  = handed + policy("RequestAuthentication", "info", "{selector: {matchLabels: {app: info}}, jwtRules: [{issuer: me, jwks: '{\"keys\": [{\"kty\": \"oct\", \"k\": \"YQ\"}]}'}]}") + policy("AuthorizationPolicy", "info", "{selector: {matchLabels: {app: info}}, rules: [{from: [{source: {requestPrincipals: ['*']}}]}]}")
		headed   = handed + policy("AuthorizationPolicy", "info", "{selector: {matchLabels: {app: info}}, rules: [{when: [{key: 'request.headers[x-user]', values: ['*']}]}]}")
		anybody  = served("action: DENY, rules: [{from: [{source: {notPrincipals: ['*']}}]}]")
		callers  = pair + onlyGet
		strangeD = pair + "\n---\napiVersion: security.istio.io/v1\nkind: AuthorizationPolicy\nmetadata: {name: srv, namespace: a}\nspec: {selector: {matchLabels: {app: srv}}, action: DENY, rules: [{from: [{source: {notPrincipals: ['*']}}]}]}"
		rpc      = strings.Replace(pair, "{selector: {app: srv}, ports: [{name: http, port: 80}]", "{selector: {app: srv}, ports: [{name: grpc, port: 80}]", 1) + admitting("to: [{operation: {paths: ['/pkg.Shop/*']}}]")
	)
	edit := func(text string, pairs ...string) string { return strings.NewReplacer(pairs...).Replace(text) }
	for name, c := range map[string]struct{ base, head, want string }{
		"nothing reads the token":     {asked, edit(asked, policy("RequestAuthentication", "logon", logon), ""), token + "→ 403 because RequestAuthentication web/logon"},
		"another issuer":              {asked, edit(asked, "issuer: me", "issuer: you"), token + "→ 401 because RequestAuthentication web/logon"},
		"another audience":            {asked, edit(asked, "[shop]", "[pay]"), token + "→ 40[13] because RequestAuthentication web/logon"},
		"another header of the token": {asked, edit(asked, "name: x-token", "name: x-other"), token + "→ 403 because RequestAuthentication web/logon"},
		"one issuer more":             {asked, edit(asked, "jwtRules: [", "jwtRules: [{issuer: you, jwks: '{\"keys\": [{\"kty\": \"oct\", \"k\": \"YQ\"}]}'}, "), ""},
		"a claim more":                {asked, edit(asked, "notRequestPrincipals: ['*']}}]", "notRequestPrincipals: ['*']}}]}, {when: [{key: 'request.auth.claims[group]', notValues: [staff]}]"), token + "→ 403 because AuthorizationPolicy web/gate"},
		"a token that the gateway keeps from its second server": {
			tokened, edit(tokened, ", forwardOriginalToken: true", ""), `GET http://a\.example\.com/hostname -H 'Authorization: .*' at gateway \S+ .*routed to info\S+ → 403 because RequestAuthentication web/logon`,
		},
		"a claim that the gateway keeps from its second server": {
			headed, edit(headed, ", outputClaimToHeaders: [{header: x-user, claim: sub}]", ""), `GET http://a\.example\.com/hostname -H 'Authorization: .*' at gateway \S+ .*routed to info\S+ → 403 because RequestAuthentication web/logon`,
		},
		"a token that a gateway's servers do not ask for": {handed, edit(handed, ", forwardOriginalToken: true", ""), ""},
		"other addresses of a gateway's clients": {
			served("rules: [{from: [{source: {remoteIpBlocks: [203.0.113.0/24]}}]}]"), served("rules: [{from: [{source: {remoteIpBlocks: [198.51.100.0/24]}}]}]"),
			`GET http://a\.example\.com/ --client 203\.0\.113\.0 at gateway \S+ .*routed to info\S+ → 403 because AuthorizationPolicy web/info`,
		},
		"HTTP that becomes TCP, for a gateway": {
			readers, edit(readers, "[{name: http, port: 80}, {name: grpc", "[{name: tcp, port: 80}, {name: grpc"),
			`GET http://a\.example\.com/ at gateway \S+ .*routed to info\S+ → 503 \S+ because Service web/info`,
		},
		"gRPC that becomes TCP, for a gateway": {
			leading, edit(leading, "{name: grpc, port: 90}", "{name: tcp-grpc, port: 90}"), `grpc://a\.example\.com\S* at gateway \S+ .*routed to info\S+ → 502 UPE because Service web/info`,
		},
		"gRPC by another name, for a gateway": {leading, edit(leading, "{name: grpc, port: 90}", "{name: grpc-info, port: 90}"), ""},
		"HTTP that becomes TCP, for callers without a proxy": {
			edit(callers, "{metadata: {labels: {app: web}}", `{metadata: {labels: {app: web, sidecar.istio.io/inject: "false"}}`),
			edit(callers, "{metadata: {labels: {app: web}}", `{metadata: {labels: {app: web, sidecar.istio.io/inject: "false"}}`, "{selector: {app: srv}, ports: [{name: http,", "{selector: {app: srv}, ports: [{name: tcp,"),
			`GET http://srv\S+/ from a/web-\S+ .*delivered → connection closed \(denied by an AuthorizationPolicy\) because Service a/srv`,
		},
		"a gateway's mutual TLS to an application": {
			readers, edit(readers, "{metadata: {labels: {app: info}}", "{metadata: {annotations: {traffic.sidecar.istio.io/excludeInboundPorts: '80'}, labels: {app: info}}"),
			`GET http://a\.example\.com/ at gateway \S+ .*routed to info\S+ → 503 UF because Deployment web/info`,
		},
		"calls past the caller's proxy, where nobody may be unknown": {
			strangeD, edit(strangeD, "{metadata: {labels: {app: web}}", "{metadata: {annotations: {traffic.sidecar.istio.io/excludeOutboundPorts: '80'}, labels: {app: web}}"),
			`GET http://srv\S+/ from a/web-\S+ .*routed to srv\S+ → 403 because Deployment a/web`,
		},
		"a subset in plaintext, where nobody may be unknown": {
			anybody + subsets("info") + routedInside + other,
			anybody + edit(subsets("info"), "labels: {app: info}}", "labels: {app: info}, trafficPolicy: {tls: {mode: DISABLE}}}") + routedInside + other,
			`GET http://info\S+/ from web/other-\S+ .*routed to info\S+ subset one → 403 because DestinationRule web/info`,
		},
		"a Host header that is no name of the Service": {
			pair + admitting("to: [{operation: {hosts: [shop.example.com]}}]"), pair + admitting("to: [{operation: {hosts: [pay.example.com]}}]"),
			`GET http://srv\S+/ -H 'Host: shop\.example\.com' from a/web-\S+ .* → 403 because AuthorizationPolicy a/srv`,
		},
		"a method of gRPC":           {rpc, edit(rpc, "pkg.Shop", "pkg.Pay"), `grpc://srv\S+:80/pkg\.Shop/x from a/web-\S+ .* → 403 because AuthorizationPolicy a/srv`},
		"gRPC under a policy on GET": {rpc, edit(rpc, "operation: {", "operation: {methods: [GET], "), `grpc://srv\S+:80/pkg\.Shop/x from a/web-\S+ .* → 403 because AuthorizationPolicy a/srv`},
		"gRPC under one on POST":     {rpc, edit(rpc, "operation: {", "operation: {methods: [POST], "), ""},
		"another account in the policy, and a third in the pods": {
			pair + onlyWeb, edit(pair+onlyWeb, "serviceAccountName: web", "serviceAccountName: site", "sa/web]", "sa/shop]"),
			`GET http://srv\S+/ from a/web-\S+ .*routed to srv\S+ → 403 because AuthorizationPolicy a/srv`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			gated(t, c.base, c.head, c.want)
		})
	}
}

// TestDiffRenamedCallers: who has another identity, which the servers' policies name now, calls as
// before: each mesh is asked with its own.
func TestDiffRenamedCallers(t *testing.T) {
	for name, c := range map[string]struct {
		mesh    string
		renamed []string // old and new, in pairs
	}{
		"another account":      {pair + onlyWeb, []string{"serviceAccountName: web", "serviceAccountName: site", "sa/web]", "sa/site]"}},
		"another trust domain": {pair + trusting("one.example"), []string{"one.example", "two.example"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			head := strings.NewReplacer(c.renamed...).Replace(c.mesh)
			if d := diffJSON(t, plugin.ExitYes, "--base", writeMesh(t, []string{c.mesh}), "--head", writeMesh(t, []string{head})); len(d.Calls) > 0 {
				t.Errorf("calls end otherwise: %+v", d.Calls)
			}
		})
	}
}

// TestLintAdmitted: a route that leads nowhere is found though the gateway demands a token.
func TestLintAdmitted(t *testing.T) {
	t.Parallel()
	mesh := writeMesh(t, []string{gate(atGateway("DENY", "from: [{source: {notRequestPrincipals: ['*']}}]"), ", subset: gone")})
	if status, out, errs := run(t, "lint", "-f", mesh); status != plugin.ExitYes || !strings.HasPrefix(out, "error[MA1004]") ||
		!strings.Contains(out, "  VirtualService web/one\n") {
		t.Errorf("status %d: %s%s", status, out, errs)
	}
}

// TestExplainToken: a token may be given as its claims.
func TestExplainToken(t *testing.T) {
	t.Parallel()
	mesh := writeMesh(t, []string{gate(atGateway("ALLOW", "from: [{source: {requestPrincipals: [me/x]}}]"), "")})
	for claims, want := range map[string]int{
		`{"iss":"me","aud":"shop","sub":"x"}`:  plugin.ExitOK,
		`{"iss":"me","aud":"shop","sub":"y"}`:  plugin.ExitYes,
		`{"iss":"me","aud":"other","sub":"x"}`: plugin.ExitYes,
	} {
		if status, out, errs := run(t, "explain", "web/gateway", "http://a.example.com/shop", "-H", "x-token: "+claims, "-f", mesh); status != want {
			t.Errorf("%s: status %d, want %d\n%s%s", claims, status, want, out, errs)
		}
	}
}
