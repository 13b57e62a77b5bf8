package plugin_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/plugin"
)

const (
	// byToken takes tokens of an issuer.
	byToken = "\n---\napiVersion: security.istio.io/v1\nkind: RequestAuthentication\nmetadata: {name: srv, namespace: a}\nspec: {selector: {matchLabels: {app: srv}}, jwtRules: [{issuer: me, jwks: '{\"keys\": [{\"kty\": \"oct\", \"k\": \"YQ\"}]}'}]}"
	// manual is a mesh config without automatic mutual TLS.
	manual = "\n---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: istio, namespace: istio-system}\ndata: {mesh: 'enableAutoMtls: false'}"
	// stable is one more Service for the pods of srv, which callers send plaintext to.
	stable = "\n---\napiVersion: v1\nkind: Service\nmetadata: {name: stable, namespace: a}\nspec: {selector: {app: srv}, ports: [{name: http, port: 80}]}" +
		"\n---\napiVersion: networking.istio.io/v1\nkind: DestinationRule\nmetadata: {name: stable, namespace: a}\nspec: {host: stable, trafficPolicy: {tls: {mode: DISABLE}}}"
	// internal is one more Service of edge's gateway.
	internal = "\n---\napiVersion: v1\nkind: Service\nmetadata: {name: internal, namespace: web}\nspec: {selector: {app: gateway}, ports: [{name: http, port: 80, targetPort: 8080}]}"
	noSubset = "{route: [{destination: {host: srv, subset: gone}}]}"
)

// past is a caller whose calls to port 80 do not come to its proxy.
var past = "\n---\n" + strings.Replace(plainService("api"), "{metadata: {labels: {app: api}}", "{metadata: {annotations: {traffic.sidecar.istio.io/excludeOutboundPorts: '80'}, labels: {app: api}}", 1)

// manyScopes are callers of twenty namespaces that do not know srv, and of a last one that does.
func manyScopes() string {
	text := ""
	for i := range 21 {
		namespace := fmt.Sprintf("n%02d", i)
		text += "\n---\n" + strings.ReplaceAll(plainService("web"), "namespace: a", "namespace: "+namespace)
		if i < 20 {
			text += "\n---\napiVersion: networking.istio.io/v1\nkind: Sidecar\nmetadata: {name: default, namespace: " + namespace + "}\nspec: {egress: [{hosts: ['./*']}]}"
		}
	}
	return text
}

// tokens is pair, whose srv admits callers with tokens alone.
var tokens = pair + byToken + admitting("from: [{source: {requestPrincipals: ['*']}}]")

// guarded is edge, whose gateway admits some calls only.
func guarded(rule string) string {
	return edge + routed("one", "a.example.com", onlyPath) + routed("two", "b.example.com", "{match: [{uri: {prefix: /api}}], route: [{destination: {host: info, port: {number: 80}}}]}") +
		policy("AuthorizationPolicy", "edge", "{selector: {matchLabels: {app: gateway}}, rules: [{"+rule+"}]}")
}

// trusting is a mesh config with a trust domain, and a policy for a caller of one.example.
func trusting(domain string) string {
	return "\n---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: istio, namespace: istio-system}\ndata: {mesh: 'trustDomain: " + domain + "'}" +
		admitting("from: [{source: {principals: [one.example/ns/a/sa/web]}}]")
}

// secured is edge with other servers of TLS, as flow YAML, and with routes for two hosts. Its gateway redirects
// to them what comes in plaintext, and has policies.
func secured(policies string, servers ...string) string {
	const anything, plain = `  - {port: {number: 8443, name: https, protocol: HTTPS}, hosts: ["*"], tls: {mode: SIMPLE, credentialName: cert}}`, `protocol: HTTP}, hosts: ["*"]`
	text := strings.Replace(edge, plain, plain+", tls: {httpsRedirect: true}", 1)
	for i, hosts := range servers {
		servers[i] = fmt.Sprintf("  - {port: {number: 8443, name: https%d, protocol: HTTPS}, hosts: [%s], tls: {mode: SIMPLE, credentialName: cert%d}}", i, hosts, i)
	}
	return strings.Replace(text, anything, strings.Join(servers, "\n"), 1) + routed("one", "a.example.com, b.example.com", toInfo) + policies
}

// portless has routes to srv, which are for each port with a listener: another Service brings 8080.
func portless(protocol string) string {
	return pair + inside("{route: [{destination: {host: srv, port: {number: 80}}}]}") + out("{hosts: ['./*']}") +
		"\n---\n" + strings.Replace(plainService("other"), "{name: http, port: 80}", "{name: "+protocol+", port: 8080}", 1)
}

func denying(operation string) string {
	return policy("AuthorizationPolicy", "edge", "{selector: {matchLabels: {app: gateway}}, action: DENY, rules: [{to: [{operation: {"+operation+"}}]}]}")
}

// paths are so many, as flow YAML.
func paths(n int) string {
	list := make([]string, n)
	for i := range list {
		list[i] = fmt.Sprintf("/p%02d", i)
	}
	return strings.Join(list, ", ")
}

// TestDiffOthers: what is known of one caller, Service or proxy is not taken for all that share
// something with it.
func TestDiffOthers(t *testing.T) {
	for name, c := range map[string]struct{ base, head, want string }{
		"callers of the same scope, one of which goes past its proxy": {
			pair + past, pair + past + inside(noSubset), `GET http://srv\S+/ from a/web-\S+ .* → 503 NC because VirtualService a/srv`,
		},
		"callers of many scopes, one of which knows the service": {
			pair + manyScopes(), redirects("srv", "excludeInboundPorts: '80'") + manyScopes(), `GET http://srv\S+/ from \S+ and 2 others .* → 503 UF because Deployment a/srv`,
		},
		"plaintext by another Service of the same pods": {
			pair + stable, pair + stable + strict, `GET http://stable\S+/ from a/\S+ .* → 503 UC because PeerAuthentication a/default`,
		},
		"STRICT where mutual TLS is not automatic": {
			pair + manual, pair + manual + strict, `GET http://srv\S+/ from a/web-\S+ .* → 503 UC because PeerAuthentication a/default`,
		},
		"one of two Services of a gateway": {
			edge + routed("one", "a.example.com", toInfo) + internal, edge + routed("one", "a.example.com", toInfo),
			`GET http://a\.example\.com/ at gateway \S+ .* → unreachable \(no Service exposes this port\) because Service web/internal`,
		},
		"a route, while one of the gateway's Services goes": {
			strings.Replace(edge, "name: gateway, namespace: web}\nspec: {selector", "name: aside, namespace: web}\nspec: {selector", 1) + routed("one", "a.example.com", toInfo) + internal,
			strings.Replace(edge, "{name: http, port: 80, targetPort: 8080}, ", "", 1) + routed("one", "a.example.com", onlyPath) + internal,
			`GET http://a\.example\.com/ at gateway \S+ .* → 404 NR because VirtualService web/one`,
		},
		"connections to outside that came past the proxy": {
			redirects("web", "excludeOutboundPorts: '8443'") + out("{hosts: ['./*']}"), pair + out("{hosts: ['./*']}"),
			`tcp://\*:8443 from a/web-\S+ .* → blocked by .*REGISTRY_ONLY\S* because Deployment a/web`,
		},
		"a gateway that leads to itself": {
			edge + routed("one", "a.example.com", toInfo), edge + routed("one", "a.example.com", "{route: [{destination: {host: gateway, port: {number: 80}}}]}"),
			`GET http://a\.example\.com/ at gateway \S+ .* → 431 \(routing loop\) because VirtualService web/one`,
		},
		"paths that a gateway's own policy admits": {
			guarded("to: [{operation: {paths: ['/api/*']}}]"), guarded("to: [{operation: {paths: ['/api/v2/*']}}]"),
			`GET http://b\.example\.com/api/\S* at gateway \S+ .* → 403 because AuthorizationPolicy web/edge`,
		},
		"addresses that a gateway's own policy admits": {
			guarded("from: [{source: {ipBlocks: [203.0.113.0/24]}}]"), guarded("from: [{source: {ipBlocks: [198.51.100.0/24]}}]"),
			`GET http://a\.example\.com/hostname --client 203\.0\.113\.0 at gateway \S+ .* → 403 because AuthorizationPolicy web/edge`,
		},
		"one path more that a policy leaves out": {
			pair + admitting("to: [{operation: {notPaths: [/admin]}}]"), pair + admitting("to: [{operation: {notPaths: [/admin, '/api/*']}}]"),
			`GET http://srv\S+/api/\S* from a/\S+ .* → 403 because AuthorizationPolicy a/srv`,
		},
		"what is below a path, beside another one": {
			pair + admitting("to: [{operation: {paths: ['/a/*', /b]}}]"), pair + admitting("to: [{operation: {paths: [/a/, /b]}}]"),
			`GET http://srv\S+/a/x from a/\S+ .* → 403 because AuthorizationPolicy a/srv`,
		},
		"the last of many paths": {
			pair + admitting("to: [{operation: {paths: ["+paths(100)+"]}}]"), pair + admitting("to: [{operation: {paths: ["+paths(99)+"]}}]"),
			`GET http://srv\S+/p99 from a/\S+ .* → 403 because AuthorizationPolicy a/srv`,
		},
		"a trust domain that a policy names": {
			pair + trusting("one.example"), pair + trusting("two.example"), `GET http://srv\S+/ from a/web-\S+ .* → 403 because ConfigMap istio-system/istio`,
		},
		"what reads the tokens that a policy asks for": {
			tokens, strings.Replace(tokens, byToken, "", 1),
			`GET http://srv\S+/ -H 'Authorization: Bearer {"iss":"me","sub":"\S+"}' from a/\S+ .* → 403 because RequestAuthentication a/srv`,
		},
		"another issuer of tokens": {
			pair + byToken, pair + strings.Replace(byToken, "issuer: me", "issuer: you", 1),
			`GET http://srv\S+/ -H 'Authorization: Bearer {"iss":"me","sub":"\S+"}' from a/\S+ .* → 401 because RequestAuthentication a/srv`,
		},
		"a claim that a policy asks for": {
			tokens, strings.Replace(tokens, "requestPrincipals: ['*']}}]", "requestPrincipals: ['*']}}], when: [{key: 'request.auth.claims[group]', values: [admin]}]", 1),
			`GET http://srv\S+/ -H 'Authorization: Bearer {"iss":"me","sub":"\S+"}' from a/\S+ .* → 403 because AuthorizationPolicy a/srv`,
		},
		"a server of its own for a host that a policy names": {
			secured(denying("hosts: [b.example.com], paths: [/admin]"), "a.example.com, b.example.com"), secured(denying("hosts: [b.example.com], paths: [/admin]"), "a.example.com", "b.example.com"), "",
		},
		"redirects to where no call worked": {secured("", "a.example.com"), secured(denying("hosts: [c.example.com]"), "a.example.com"), ""},
		"redirects to where calls work": {
			secured("", "a.example.com"), secured(denying("ports: ['8080']"), "a.example.com"),
			`GET http://a\.example\.com/ at gateway \S+ .*redirected to HTTPS → 403 because AuthorizationPolicy web/edge`,
		},
		"a port that only another Service has": {portless("http"), portless("tcp"), ""},
		"a service without pods that callers get to know": {
			strings.Replace(pair, "selector: {app: srv}", "selector: {app: gone}", 1) + "\n---\napiVersion: networking.istio.io/v1\nkind: Sidecar\nmetadata: {name: default, namespace: a}\nspec: {egress: [{hosts: [./web.a.svc.cluster.local]}]}",
			strings.Replace(pair, "selector: {app: srv}", "selector: {app: gone}", 1), "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			gated(t, c.base, c.head, c.want)
		})
	}
}

// TestDiffUnsure: what depends on tokens, applications and authorizers is no call that works.
func TestDiffUnsure(t *testing.T) {
	const authorizer = "\n---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: istio, namespace: istio-system}\ndata: {mesh: 'extensionProviders: [{name: logon, envoyExtAuthzHttp: {service: web.a.svc.cluster.local, port: 80}}]'}"
	for name, c := range map[string]struct{ base, head, want string }{
		"a port for callers with tokens that becomes HTTPS": {
			tokens, strings.Replace(tokens, "{name: http, port: 80}", "{name: https, port: 80}", 1),
			`GET http://srv\S+/ -H 'Authorization: Bearer {"iss":"me","sub":"\S+"}' from a/web-\S+ .* depends on whether the application supports TLS`,
		},
		"a port that a gateway calls, and becomes gRPC": {
			edge + routed("one", "a.example.com", toInfo), strings.Replace(edge, "ports: [{name: http, port: 80}, {name: grpc", "ports: [{name: grpc-info, port: 80}, {name: grpc", 1) + routed("one", "a.example.com", toInfo),
			`GET https?://a\.example\.com/ at gateway \S+ .* depends on whether the application supports HTTP/2`,
		},
		"a port that callers without a proxy call, and becomes HTTP/2": {
			uninjected, strings.Replace(uninjected, "{name: http, port: 80}", "{name: http2, port: 80}", 1),
			`GET http://srv\S+/ from a/web-\S+ .* depends on whether the application supports HTTP/2`,
		},
		"an external authorizer": {
			pair + authorizer, pair + authorizer + "\n---\napiVersion: security.istio.io/v1\nkind: AuthorizationPolicy\nmetadata: {name: srv, namespace: a}\n" +
				"spec: {selector: {matchLabels: {app: srv}}, action: CUSTOM, provider: {name: logon}, rules: [{to: [{operation: {paths: [/admin]}}]}]}",
			`GET http://srv\S+/admin from a/\S+ .*routed to srv\S+, unless \S*ext_authz denies it because AuthorizationPolicy a/srv`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			status, out, errs := describeDiff(t,
				"diff", "--base", writeMesh(t, []string{c.base}), "--head", writeMesh(t, []string{c.head}), "--fail-on", "lost")
			if text := strings.Join(strings.Fields(out), " "); status != plugin.ExitUnread || !regexp.MustCompile(c.want).MatchString(text) {
				t.Errorf("exit status %d, no %s in\n%s%s", status, c.want, out, errs)
			}
		})
	}
}
