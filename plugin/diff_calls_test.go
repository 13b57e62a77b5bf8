package plugin_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/plugin"
)

// edge is a gateway with TLS and without, and two services behind it.
const edge = `apiVersion: v1
kind: Namespace
metadata: {name: web, labels: {istio-injection: enabled}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: gateway, namespace: web}
spec:
  selector: {matchLabels: {app: gateway}}
  template: {metadata: {labels: {app: gateway}, annotations: {inject.istio.io/templates: gateway}}, spec: {containers: [{name: istio-proxy, image: auto}]}}
---
apiVersion: v1
kind: Service
metadata: {name: gateway, namespace: web}
spec: {selector: {app: gateway}, ports: [{name: http, port: 80, targetPort: 8080}, {name: https, port: 443, targetPort: 8443}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: info, namespace: web}
spec:
  selector: {matchLabels: {app: info}}
  template: {metadata: {labels: {app: info}}, spec: {containers: [{name: app, image: info}]}}
---
apiVersion: v1
kind: Service
metadata: {name: info, namespace: web}
spec: {selector: {app: info}, ports: [{name: http, port: 80}, {name: grpc, port: 90}]}
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {name: gw, namespace: web}
spec:
  selector: {app: gateway}
  servers:
  - {port: {number: 8080, name: http, protocol: HTTP}, hosts: ["*"]}
  - {port: {number: 8443, name: https, protocol: HTTPS}, hosts: ["*"], tls: {mode: SIMPLE, credentialName: cert}}`

// routed is a VirtualService on the gateway: hosts, and http as flow YAML.
func routed(name, hosts, http string) string {
	return "\n---\napiVersion: networking.istio.io/v1\nkind: VirtualService\nmetadata: {name: " + name + ", namespace: web}\n" +
		"spec: {hosts: [" + hosts + "], gateways: [gw], http: [" + http + "]}"
}

const (
	toInfo   = "{route: [{destination: {host: info, port: {number: 80}}}]}"
	onlyPath = "{match: [{uri: {prefix: /hostname}}], route: [{destination: {host: info, port: {number: 80}}}]}"
)

const (
	routedInside = "\n---\napiVersion: networking.istio.io/v1\nkind: VirtualService\nmetadata: {name: inside, namespace: web}\nspec: {hosts: [info], http: [{route: [{destination: {host: info, subset: one}}]}]}"
	onlyFrom     = "\n---\napiVersion: security.istio.io/v1\nkind: AuthorizationPolicy\nmetadata: {name: from, namespace: web}\nspec: {rules: [{from: [{source: {principals: [cluster.local/ns/web/sa/other]}}]}]}"
)

// other is the caller that onlyFrom lets in.
var other = "\n---\n" + strings.ReplaceAll(plainService("other"), "namespace: a", "namespace: web")

func subsets(app string) string {
	return "\n---\napiVersion: networking.istio.io/v1\nkind: DestinationRule\nmetadata: {name: info, namespace: web}\nspec: {host: info, subsets: [{name: one, labels: {app: " + app + "}}]}"
}

// pattern is a VirtualService that takes what matches.
func pattern(match string) string {
	return routed("one", "a.example.com", "{match: [{"+match+"}], route: [{destination: {host: info, port: {number: 80}}}]}")
}

func template(path string) string {
	return policy("AuthorizationPolicy", "paths", "{selector: {matchLabels: {app: info}}, rules: [{to: [{operation: {paths: ['"+path+"']}}]}]}")
}

// pair is two services that call each other.
var pair = plainService("srv") + "\n---\n" + plainService("web")

func plainService(name string) string {
	return strings.ReplaceAll(`apiVersion: v1
kind: Service
metadata: {name: NAME, namespace: a}
spec: {selector: {app: NAME}, ports: [{name: http, port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: NAME, namespace: a}
spec:
  selector: {matchLabels: {app: NAME}}
  template: {metadata: {labels: {app: NAME}}, spec: {serviceAccountName: NAME, containers: [{name: c, image: i}]}}`, "NAME", name)
}

// elsewhere is pair's srv, with a caller in another namespace that knows its host with one
// port more, and is let out to nothing else.
var elsewhere = pair + "\n---\n" + strings.ReplaceAll(plainService("web"), "namespace: a", "namespace: b") + `
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: srv, namespace: c}
spec: {hosts: [srv.a.svc.cluster.local], ports: [{name: http, number: 81, protocol: HTTP}], resolution: STATIC, endpoints: [{address: 198.51.100.7}]}
---
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata: {name: default, namespace: b}
spec: {egress: [{hosts: ["*/*"]}], outboundTrafficPolicy: {mode: REGISTRY_ONLY}}`

// uncaught is pair, of which web has to call its sidecar by itself.
var uncaught = strings.Replace(pair, "{metadata: {labels: {app: web}}", "{metadata: {annotations: {sidecar.istio.io/interceptionMode: NONE}, labels: {app: web}}", 1)

// uninjected is pair, of which web has no sidecar.
var uninjected = strings.Replace(pair, "{metadata: {labels: {app: web}}", `{metadata: {labels: {app: web, sidecar.istio.io/inject: "false"}}`, 1)

const (
	strict   = "\n---\napiVersion: security.istio.io/v1\nkind: PeerAuthentication\nmetadata: {name: default, namespace: a}\nspec: {mtls: {mode: STRICT}}"
	plainSrv = "\n---\napiVersion: networking.istio.io/v1\nkind: DestinationRule\nmetadata: {name: srv, namespace: a}\nspec: {host: srv, trafficPolicy: {tls: {mode: DISABLE}}}"
)

var (
	onlyPay = admitting("to: [{operation: {paths: ['/pay*']}}]")
	onlyGet = admitting("to: [{operation: {methods: [GET]}}]")
	onlyWeb = admitting("from: [{source: {principals: [cluster.local/ns/a/sa/web]}}]")
)

// onlyOther lets nobody in that pair has.
var onlyOther = admitting("from: [{source: {principals: [cluster.local/ns/a/sa/other]}}]")

// out is a Sidecar for namespace a that lets out to some hosts alone.
func out(egress string) string {
	return "\n---\napiVersion: networking.istio.io/v1\nkind: Sidecar\nmetadata: {name: default, namespace: a}\nspec: {egress: [" + egress + "], outboundTrafficPolicy: {mode: REGISTRY_ONLY}}"
}

// apart is a Sidecar by which namespace b reaches nothing of a.
const apart = "\n---\napiVersion: networking.istio.io/v1\nkind: Sidecar\nmetadata: {name: web, namespace: b}\nspec: {workloadSelector: {labels: {app: web}}, egress: [{hosts: ['./*']}], outboundTrafficPolicy: {mode: REGISTRY_ONLY}}"

// apartInC does the same for the sidecar that is assumed in namespace c.
const apartInC = "\n---\napiVersion: networking.istio.io/v1\nkind: Sidecar\nmetadata: {name: default, namespace: c}\n" +
	"spec: {egress: [{hosts: ['./*']}], outboundTrafficPolicy: {mode: REGISTRY_ONLY}}"

func admitting(rule string) string {
	return "\n---\napiVersion: security.istio.io/v1\nkind: AuthorizationPolicy\nmetadata: {name: srv, namespace: a}\nspec: {selector: {matchLabels: {app: srv}}, rules: [{" + rule + "}]}"
}

// inside is a VirtualService for the callers of srv.
func inside(http string) string {
	return "\n---\napiVersion: networking.istio.io/v1\nkind: VirtualService\nmetadata: {name: srv, namespace: a}\nspec: {hosts: [srv], http: [" + http + "]}"
}

func policy(kind, name, spec string) string {
	return "\n---\napiVersion: security.istio.io/v1\nkind: " + kind + "\nmetadata: {name: " + name + ", namespace: web}\nspec: " + spec
}

// farCaller admits a service account to srv that no mesh here has.
func farCaller(account string) string {
	return "\n---\napiVersion: security.istio.io/v1\nkind: AuthorizationPolicy\nmetadata: {name: srv, namespace: a}\n" +
		"spec: {selector: {matchLabels: {app: srv}}, rules: [{from: [{source: {principals: [cluster.local/ns/far/sa/" + account + "]}}]}]}"
}

// TestDiffCalls: changes that break callers trip --fail-on lost, with the call that
// fails and the object to blame; harmless ones pass. Statuses are Envoy's own
// (https://www.envoyproxy.io/docs/envoy/latest/configuration/observability/access_log/usage).
func TestDiffCalls(t *testing.T) {
	host := routed("one", "a.example.com", onlyPath)
	for name, c := range map[string]struct{ base, head, want string }{
		"one of two VirtualServices of a host goes": {
			edge + host + routed("two", "a.example.com", toInfo), edge + host,
			`GET http://a\.example\.com/ at gateway web/gateway\S+ .*404 NR because VirtualService web/two`,
		},
		"a host takes paths from a wildcard": {
			edge + routed("all", `"*.example.com"`, toInfo), edge + routed("all", `"*.example.com"`, toInfo) + host,
			`GET http://a\.example\.com/\S* at gateway .* routed to info\S+ → 404 NR because VirtualService web/one`,
		},
		"a catch-all route goes": {
			edge + routed("one", "a.example.com", onlyPath+", "+toInfo), edge + host,
			`GET http://a\.example\.com/ at gateway .* → 404 NR because VirtualService web/one`,
		},
		"the first ALLOW policy": {
			edge, edge + policy("AuthorizationPolicy", "health", "{selector: {matchLabels: {app: info}}, rules: [{to: [{operation: {paths: [/healthz]}}]}]}"),
			`GET http://info\S+ from web/\S+.* routed to info\S+ → 403 because AuthorizationPolicy web/health`,
		},
		"a direct response": {
			edge + host, edge + routed("one", "a.example.com", "{match: [{uri: {prefix: /hostname}}], directResponse: {status: 503}}"),
			`GET http://a\.example\.com/hostname at gateway .* → 503 because VirtualService web/one`,
		},
		"HTTP/1.1 to a gRPC server": {
			edge, strings.Replace(edge, "{name: grpc, port: 90}", "{name: http-rpc, port: 90}", 1),
			`grpc://info\S+:90/ from .* because Service web/info`,
		},
		"a client certificate": {
			edge + host, strings.Replace(edge, "mode: SIMPLE", "mode: MUTUAL", 1) + host,
			`https://\S+ at gateway .* → connection closed \(no client certificate\) because Gateway web/gw`,
		},
		"a delegate's route": {
			edge + routed("root", "a.example.com", "{match: [{uri: {prefix: /b}}], delegate: {name: leaf, namespace: web}}") + leaf("{match: [{uri: {prefix: /b/x}}], route: [{destination: {host: info, port: {number: 80}}}]}, {match: [{uri: {prefix: /b/y}}], route: [{destination: {host: info, port: {number: 80}}}]}"),
			edge + routed("root", "a.example.com", "{match: [{uri: {prefix: /b}}], delegate: {name: leaf, namespace: web}}") + leaf("{match: [{uri: {prefix: /b/x}}], route: [{destination: {host: info, port: {number: 80}}}]}"),
			`GET http://a\.example\.com/b/y at gateway .* → 404 NR because VirtualService web/leaf`,
		},
		"a Service's port moves": {
			edge, strings.Replace(edge, "{name: http, port: 80}, {name: grpc", "{name: http, port: 81, targetPort: 80}, {name: grpc", 1),
			`GET http://info\S+/ from .* → 503 UF because Service web/info`,
		},
		"a subset's pods go, where a policy refuses the first caller": {
			edge + other + routedInside + subsets("info") + onlyFrom, edge + other + routedInside + subsets("gone") + onlyFrom,
			`GET http://info\S+/ from web/other-\S+ .*routed to info\S+ subset one → 503 UH because DestinationRule web/info`,
		},
		"deny-all, together with STRICT mTLS": {
			edge, edge + policy("AuthorizationPolicy", "nothing", "{}") + policy("PeerAuthentication", "default", "{mtls: {mode: STRICT}}"),
			`routed to info\S+ → 403 because AuthorizationPolicy web/nothing`,
		},
		"a narrower regular expression": {
			edge + pattern("uri: {regex: '/v[0-9]+/(users|groups).*'}"), edge + pattern("uri: {regex: '/v1/(users|groups).*'}"),
			`GET http://a\.example\.com/v\S+ at gateway .* → 404 NR because VirtualService web/one`,
		},
		"a choice less of a regular expression": {
			edge + pattern("uri: {regex: '/v1/(users|groups)'}"), edge + pattern("uri: {regex: '/v1/users'}"),
			`GET http://a\.example\.com/v1/groups at gateway .* → 404 NR because VirtualService web/one`,
		},
		"a narrower header": {
			edge + pattern("headers: {who: {regex: 'beta|canary'}}"), edge + pattern("headers: {who: {regex: canary}}"),
			`GET http://a\.example\.com/ -H 'Who: beta' at gateway .* → 404 NR because VirtualService web/one`,
		},
		"letters in either case": {
			edge + pattern("uri: {exact: /users}, ignoreUriCase: true"), edge + pattern("uri: {exact: /users}"),
			`GET http://a\.example\.com/USERS at gateway .* → 404 NR because VirtualService web/one`,
		},
		"a narrower path template": {
			edge + template("/a/{*}/c"), edge + template("/a/w/c"),
			`GET http://info\S+ from web/\S+.* routed to info\S+ → 403 because AuthorizationPolicy web/paths`,
		},
		// Server-side policies that did not change do not hide what else breaks.
		"a Sidecar without a server that refuses its callers": {
			pair + onlyOther + out("{hosts: ['./*']}"), pair + onlyOther + out("{hosts: [./web.a.svc.cluster.local]}"), "",
		},
		"a Sidecar without a server that admits one of its callers": {
			pair + onlyWeb + out("{hosts: ['./*']}"), pair + onlyWeb + out("{hosts: [./web.a.svc.cluster.local]}"),
			`GET http://srv\S+/ from a/web-\S+ .*routed to srv\S+ → blocked by .* because Sidecar a/default`,
		},
		"a policy that refuses only who does not reach the server": {
			elsewhere + apart + apartInC, elsewhere + apart + apartInC + admitting("from: [{source: {namespaces: [a]}}]"), "",
		},
		"a policy that refuses the gateway": {
			edge + host, edge + host + policy("AuthorizationPolicy", "inside", "{selector: {matchLabels: {app: info}}, rules: [{from: [{source: {principals: [cluster.local/ns/web/sa/other]}}]}]}"),
			`GET http://a\.example\.com/hostname at gateway web/gateway\S+ .*routed to info\S+ → 403 because AuthorizationPolicy web/inside`,
		},
		"plaintext to a STRICT server that admits one path": {
			pair + strict + onlyPay, pair + strict + onlyPay + plainSrv,
			`GET http://srv\S+/pay\S* from a/.* → 503 UC because DestinationRule a/srv`,
		},
		"plaintext to a STRICT server that admits one caller": {
			pair + strict + onlyWeb, pair + strict + onlyWeb + plainSrv,
			`GET http://srv\S+/ from a/web-\S+ .* → 503 UC because DestinationRule a/srv`,
		},
		"STRICT mTLS where a sidecar sends plaintext": {
			pair + plainSrv, pair + plainSrv + strict,
			`GET http://srv\S+/ from a/.* → 503 UC because PeerAuthentication a/default`,
		},
		"a path that is rewritten to one that the server refuses": {
			pair + onlyPay + inside("{match: [{uri: {prefix: /}}], route: [{destination: {host: srv}}]}"),
			pair + onlyPay + inside("{match: [{uri: {prefix: /}}], rewrite: {uri: /y}, route: [{destination: {host: srv}}]}"),
			`GET http://srv\S+/pay\S* from a/.* → 403 because VirtualService a/srv`,
		},
		"a caller that the files do not hold, and a policy names": {
			pair + farCaller("pay"), pair + farCaller("pay-v2"),
			`GET http://srv\S+/ from far/sa/pay routed to srv\S+ → 403 because AuthorizationPolicy a/srv`,
		},
		"an HTTP port that becomes TCP, with a policy on methods": {
			pair + onlyGet, strings.Replace(pair, "name: http", "name: tcp", 1) + onlyGet,
			`GET http://srv\S+/ from a/.* → connection closed \(denied by an AuthorizationPolicy\) because Service a/srv`,
		},
		"a method": {
			pair + inside("{match: [{uri: {prefix: /}}], route: [{destination: {host: srv}}]}"),
			pair + inside("{match: [{uri: {prefix: /}, method: {exact: GET}}], route: [{destination: {host: srv}}]}"),
			`POST http://srv\S+/ from a/.* → 404 NR because VirtualService a/srv`,
		},
		"a header that must not be there": {
			pair + inside("{match: [{uri: {prefix: /}}], route: [{destination: {host: srv}}]}"),
			pair + inside("{match: [{uri: {prefix: /}, withoutHeaders: {x-a: {exact: b}}}], route: [{destination: {host: srv}}]}"),
			`GET http://srv\S+/ -H 'X-A: b' from a/.* → 404 NR because VirtualService a/srv`,
		},
		"letters only": {
			pair + inside("{match: [{uri: {regex: '/u/[^/]+'}}], route: [{destination: {host: srv}}]}"),
			pair + inside("{match: [{uri: {regex: '/u/[a-z]+'}}], route: [{destination: {host: srv}}]}"),
			`GET http://srv\S+/u/0 from a/.* → 404 NR because VirtualService a/srv`,
		},
		"a host that another ServiceEntry has, too, with another port": {
			elsewhere, strings.Replace(elsewhere, "{name: srv, namespace: a}\nspec: {selector: {app: srv}, ports", "{name: srv, namespace: a, annotations: {networking.istio.io/exportTo: .}}\nspec: {selector: {app: srv}, ports", 1),
			`GET http://srv\S+:81/ from b/.* blocked by \S.* → routed to srv\S+:81 because Service a/srv`,
		},
		"one service by all its names, to a sidecar without interception": {
			uncaught, strings.Replace(uncaught, "selector: {app: srv}", "selector: {app: gone}", 1),
			`requests to srv\.a .*will fail.*GET http://srv\S+/ from a/.* → 503 UH because Service a/srv`,
		},
		"a route for one of a service's names": {
			pair, pair + inside("{match: [{authority: {exact: srv.a.svc.cluster.local}}], route: [{destination: {host: srv}}]}"),
			`GET http://srv/ from a/\S+ .* → 404 NR because VirtualService a/srv`,
		},
		"a route for all names of a service": {
			pair, pair + inside("{match: [{authority: {prefix: srv}}], route: [{destination: {host: srv}}]}"), "",
		},
		"a policy for one of a service's names": {
			pair, pair + admitting("to: [{operation: {hosts: [srv.a.svc.cluster.local]}}]"),
			`GET http://srv/ from a/\S+ .*routed to srv\S+ → 403 because AuthorizationPolicy a/srv`,
		},
		"a policy for all names of a service": {
			pair, pair + admitting("to: [{operation: {hosts: [srv, 'srv:*', 'srv.*']}}]"), "",
		},
		"a VirtualService for a Service to come": {
			pair, pair + strings.ReplaceAll(inside("{route: [{destination: {host: new}}]}"), "srv", "new"), "",
		},
		"a service account that a policy names": {
			pair + onlyWeb, strings.Replace(pair, "serviceAccountName: web", "serviceAccountName: site", 1) + onlyWeb,
			`GET http://srv\S+/ from a/web-\S+ .*→ 403 because Deployment a/web`,
		},
		"a sidecar less, before a STRICT server": {
			pair + strict, uninjected + strict,
			`requests to srv\.a .*will fail.* GET http://srv\S+/ from a/web-\S+.* → connection ` +
				`closed\S* .*because Deployment a/web .* 1 workload will run without a proxy: a/web`,
		},
		"a sidecar less, where plaintext will do": {pair, uninjected,
			`^FAILED: 1 workload will run without a proxy: a/web\.`},
		"a Deployment renamed": {
			pair, strings.Replace(pair, "kind: Deployment\nmetadata: {name: web,", "kind: Deployment\nmetadata: {name: web-v2,", 1), "",
		},
		"a Deployment that becomes a StatefulSet": {
			pair, strings.Replace(pair, "kind: Deployment\nmetadata: {name: web,", "kind: StatefulSet\nmetadata: {name: web,", 1), "",
		},
		"a service account that no policy names": {
			pair, strings.Replace(pair, "serviceAccountName: web", "serviceAccountName: site", 1), "",
		},
		"a second VirtualService for a host, which is the younger one": {
			pair + inside("{route: [{destination: {host: srv}}]}"),
			pair + inside("{route: [{destination: {host: srv}}]}") + strings.Replace(inside("{directResponse: {status: 503}}"), "{name: srv", "{name: new", 1), "",
		},
		"a port more":                           {edge, strings.Replace(edge, "{name: grpc, port: 90}", "{name: grpc, port: 90}, {name: http-more, port: 91}", 1), ""},
		"the first VirtualService of a gateway": {edge, edge + host, ""},
		"a route renamed":                       {edge + host, edge + strings.Replace(host, "{match", "{name: new, match", 1), ""},
		"a Sidecar that keeps what is used":     {edge + host, edge + host + "\n---\napiVersion: networking.istio.io/v1\nkind: Sidecar\nmetadata: {name: default, namespace: web}\nspec: {egress: [{hosts: [./*, istio-system/*]}]}", ""},
		"STRICT mTLS where all have a proxy":    {edge, edge + policy("PeerAuthentication", "default", "{mtls: {mode: STRICT}}"), ""},
		"a timeout":                             {edge + host, edge + strings.Replace(host, "{match", "{timeout: 3s, match", 1), ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			gated(t, c.base, c.head, c.want)
		})
	}
}

// gated checks what a change does to calls, and that --fail-on lost trips if want is not empty.
func gated(t *testing.T, base, head, want string, args ...string) {
	t.Helper()
	status, out, errs := describeDiff(t,
		append([]string{"diff", "--base", writeMesh(t, []string{base}), "--head", writeMesh(t, []string{head}), "--fail-on", "lost"}, args...)...)
	exit := plugin.ExitYes
	if want == "" {
		exit = plugin.ExitOK
	}
	if status != exit {
		t.Errorf("exit status %d, want %d\n%s%s", status, exit, errs, out)
	}
	if text := strings.Join(strings.Fields(out), " "); !regexp.MustCompile(want).MatchString(text) {
		t.Errorf("no %s in\n%s", want, out)
	}
}

func leaf(http string) string {
	return "\n---\napiVersion: networking.istio.io/v1\nkind: VirtualService\nmetadata: {name: leaf, namespace: web}\nspec: {http: [" + http + "]}"
}
