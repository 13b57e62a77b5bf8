//go:build linux

// Package scenario generates small random meshes, and requests that depend on what one proxy sends to the next.
//
// Every sidecar mesh has these workloads: the clients web and cron (no sidecar), the servers cart, stock and legacy (no sidecar), and the
// gateway outer, which can forward to the gateway inner.
package scenario

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/mesh-audit/mesh-audit/conformance/internal/live"
)

const (
	issuer     = "https://id.example.com"
	signingKey = "a test key that protects nothing"
	// routeCount is the number of routes in each VirtualService. Route N matches the prefix /rN.
	routeCount = 10
)

type generator struct {
	*rand.Rand
	manifests strings.Builder
	headless  bool // stock has no cluster IP
}

// New returns the manifests of a mesh, and requests to send through it.
func New(seed uint64, requests int) (string, []live.Request) {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))} //nolint:gosec // must be reproducible
	g.headless = g.chance(20)
	g.workloads()
	g.routing()
	g.security()
	g.patches()
	g.rejectedResource()
	list := make([]live.Request, requests)
	for i := range list {
		list[i] = g.request()
	}
	return g.manifests.String(), list
}

func (g *generator) chance(percent int) bool { return g.IntN(100) < percent }

func (g *generator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

// maybe returns one of the choices with the given probability, and otherwise "".
func (g *generator) maybe(percent int, choices ...string) string {
	if g.chance(percent) {
		return g.pick(choices...)
	}
	return ""
}

// join returns the items of a YAML flow collection, without the empty ones.
func join(items ...string) string {
	var kept []string
	for _, item := range items {
		if item != "" {
			kept = append(kept, item)
		}
	}
	return strings.Join(kept, ", ")
}

var apiVersions = map[string]string{
	"Service": "v1", "Deployment": "apps/v1", "EnvoyFilter": "networking.istio.io/v1alpha3",
	"PeerAuthentication": "security.istio.io/v1", "RequestAuthentication": "security.istio.io/v1",
	"AuthorizationPolicy": "security.istio.io/v1",
	"Gateway":             "networking.istio.io/v1", "VirtualService": "networking.istio.io/v1", "DestinationRule": "networking.istio.io/v1",
	"ServiceEntry": "networking.istio.io/v1", "WorkloadEntry": "networking.istio.io/v1",
}

// add writes a resource in the namespace shop.
func (g *generator) add(kind, name string, spec ...string) {
	fmt.Fprintf(&g.manifests, "---\napiVersion: %s\nkind: %s\nmetadata: {name: %s, namespace: shop}\nspec:\n", apiVersions[kind], kind, name)
	for _, field := range spec {
		if field != "" {
			fmt.Fprintf(&g.manifests, "  %s\n", field)
		}
	}
}

func (g *generator) deployment(name, labels, annotations, container string) {
	g.add("Deployment", name, "selector: {matchLabels: {app: "+name+"}}", "template:",
		"  metadata: {labels: {"+join("app: "+name, labels)+"}, annotations: {"+annotations+"}}",
		"  spec: {serviceAccountName: "+name+", containers: [{"+container+"}]}")
}

func (g *generator) workloads() {
	fmt.Fprintf(&g.manifests, `apiVersion: v1
kind: Namespace
metadata: {name: shop, labels: {istio-injection: enabled}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: istio, namespace: istio-system}
data:
  mesh: |
    pathNormalization: {normalization: %s}
    extensionProviders:
    - name: sso
      envoyExtAuthzHttp: {service: sso.shop.svc.cluster.local, port: 80, headersToUpstreamOnAllow: [%s]}
`, g.pick("DEFAULT", "DEFAULT", "NONE", "MERGE_SLASHES", "DECODE_AND_MERGE_SLASHES"), g.pick(live.AuthorizerHeader, "x-other"))
	const (
		noSidecar = `sidecar.istio.io/inject: "false"`
		capture   = "traffic.sidecar.istio.io/"
		server    = "name: app, image: app, ports: [{containerPort: 8080}, {containerPort: 8081}, {containerPort: 9000}]"
	)
	g.deployment("web", "", g.maybe(25, capture+`excludeOutboundPorts: "9000"`,
		capture+`excludeOutboundIPRanges: 192.0.0.0/16, `+capture+`includeOutboundPorts: "80"`), "name: app, image: app")
	g.deployment("cron", noSidecar, "", "name: app, image: app")
	g.deployment("legacy", noSidecar, "", server)
	g.deployment("cart", "", g.maybe(20, capture+`excludeInboundPorts: "9000"`,
		capture+`excludeInboundPorts: "8080", `+capture+`includeInboundPorts: "8080,8081"`), server)
	g.deployment("stock", "", "", server)
	for _, name := range []string{"cart", "stock", "legacy"} {
		clusterIP := ""
		if name == "stock" && g.headless {
			clusterIP = "clusterIP: None"
		}
		g.add("Service", name, "selector: {app: "+name+"}", clusterIP,
			"ports: [{name: http, port: 8080}, {name: grpc, port: 8081}, {name: tcp, port: 9000}]")
	}
	g.add("Service", "sso", "selector: {app: legacy}", "ports: [{name: http, port: 80, targetPort: 8080}]")
	for _, name := range []string{"outer", "inner"} {
		topology := g.maybe(40, "numTrustedProxies: 1", "numTrustedProxies: 1", "forwardClientCertDetails: APPEND_FORWARD")
		if name == "inner" && g.chance(15) {
			topology = "proxyProtocol: {}"
		}
		g.deployment(name, "", `inject.istio.io/templates: gateway, proxy.istio.io/config: "{gatewayTopology: {`+topology+`}}"`,
			"name: istio-proxy, image: auto")
		g.add("Service", name, "type: LoadBalancer", "externalTrafficPolicy: Local", "selector: {app: "+name+"}",
			"ports: [{name: http, port: 80, targetPort: 8000}, {name: https, port: 443, targetPort: 8443}]")
		g.add("Gateway", name, "selector: {app: "+name+"}", "servers:", "- {port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}",
			"- {port: {number: 443, name: https, protocol: HTTPS}, hosts: ['*'], tls: {mode: SIMPLE, credentialName: shop}}")
	}
}

func (g *generator) routing() {
	g.add("ServiceEntry", "api", "hosts: [api.example.org, front.example.org]", "resolution: DNS",
		"ports: [{name: http, number: 80, protocol: HTTP}]")
	g.add("ServiceEntry", "alias", "hosts: [alias.example.org]", "resolution: DNS",
		"endpoints: [{address: "+g.pick("cart", "cart", "stock", "legacy", "gone")+".shop.svc.cluster.local}]",
		"ports: [{name: http, number: 80, targetPort: 8080, protocol: HTTP}]")
	g.virtualService("outer", "'*'", "outer", 35)
	g.virtualService("inner", "'*'", "inner", 0)
	g.virtualService("front", "front.example.org", "mesh", 20)
	for _, name := range []string{"cart", "stock", "legacy", "inner"} {
		tls := g.maybe(20, "tls: {mode: DISABLE}", "tls: {mode: ISTIO_MUTUAL}")
		if name == "inner" {
			tls = "tls: {mode: DISABLE}" // its servers do not terminate Istio mutual TLS
		}
		g.add("DestinationRule", name, "host: "+name, "trafficPolicy: {"+join("loadBalancer: {}", tls,
			g.maybe(20, "connectionPool: {http: {h2UpgradePolicy: UPGRADE}}"), g.maybe(10, "proxyProtocol: {version: V1}"))+"}")
	}
}

// virtualService adds routes, of which the given percentage leads to the inner gateway.
func (g *generator) virtualService(name, host, gateway string, chained int) {
	spec := []string{"hosts: [" + host + "]", "gateways: [" + gateway + "]", "http:"}
	if g.chance(4) { // Envoy rejects the route configuration
		spec = append(spec, "- {match: [{uri: {prefix: /old}}], redirect: {uri: /new, redirectCode: 304}}")
	}
	spec = append(spec, "- {match: [{uri: {prefix: /shop.Cart}}], "+
		g.pick("redirect: {uri: /new}", "route: [{destination: {host: cart, port: {number: 8081}}}]")+"}")
	for i := range routeCount {
		prefix := fmt.Sprint("/r", i)
		match := join("uri: {prefix: "+prefix+"}", g.maybe(15, "headers: {x-group: {exact: beta}}", "withoutHeaders: {x-group: {prefix: be}}",
			"headers: {x-request-id: {}}", "headers: {x-envoy-internal: {}}", "method: {exact: GET}", "headers: {x-envoy-original-path: {}}"))
		cors := g.maybe(15, "corsPolicy: {allowOrigins: [{exact: 'https://app.example.com'}]}")
		spec = append(spec, "- {"+join("match: [{"+match+"}]", g.action(prefix, chained, gateway == "inner"), cors)+"}")
	}
	g.add("VirtualService", name, spec...)
}

func (g *generator) action(prefix string, chained int, isInner bool) string {
	if answer := g.maybe(15, "redirect: {uri: login}", "redirect: {authority: www.example.net, scheme: https, redirectCode: 302}",
		"directResponse: {status: 200}", "directResponse: {status: 410}",
		"directResponse: {status: 302}, headers: {response: {set: {location: 'https://www.example.net/'}}}"); answer != "" {
		return answer
	}
	host, port := g.pick("cart", "cart", "cart", "stock", "stock", "legacy", "alias.example.org", "api.example.org"), "8080"
	if g.chance(chained) {
		host = "inner"
	}
	if host == "inner" || strings.Contains(host, ".") {
		port = "80"
	}
	regex := func(rewrite string) string {
		return "uriRegexRewrite: {match: '^" + prefix + "(.*)$', rewrite: '" + rewrite + "'}"
	}
	rewrite := g.maybe(35, "uri: /", "uri: /admin", "uri: /r1", "authority: other.example.com", regex(`/v2\1`), regex(`/v2\2`))
	if host == "inner" && g.chance(30) { // only a proxy can be relied on to reject an invalid request
		rewrite = g.pick("uri: ' '", "uri: r2", "uri: '/r3#top'", "authority: 'https://other.example.com'", regex(`\1`))
	}
	if rewrite != "" {
		rewrite = "rewrite: {" + rewrite + "}"
	}
	timing := g.maybe(5, "fault: {abort: {httpStatus: 503, percentage: {value: 100}}}")
	if host == "inner" {
		timing = g.maybe(40, "timeout: 2s", "retries: {attempts: 1, perTryTimeout: 2s, retryOn: connect-failure}")
	} else if isInner {
		timing = g.maybe(20, "fault: {delay: {fixedDelay: 3s, percentage: {value: 100}}}")
	}
	return join("route: [{destination: {host: "+host+", port: {number: "+port+"}}}]", rewrite, timing,
		g.maybe(25, "headers: {request: {set: {x-group: beta}}}", "headers: {request: {add: {x-group: staff}}}",
			"headers: {request: {remove: [x-group, authorization]}}", "headers: {request: {set: {tenant_id: blue, keep-alive: '5'}}}"))
}

func (g *generator) security() {
	g.add("PeerAuthentication", "default", "mtls: {mode: "+g.pick("PERMISSIVE", "PERMISSIVE", "STRICT")+"}")
	if g.chance(30) {
		g.add("PeerAuthentication", "stock", "selector: {matchLabels: {app: stock}}", "mtls: {mode: STRICT}",
			"portLevelMtls: {'"+g.pick("8080", "9000")+"': {mode: DISABLE}}")
	}
	jwks := `{"keys":[{"kty":"oct","alg":"HS256","k":"` + base64.RawURLEncoding.EncodeToString([]byte(signingKey)) + `"}]}`
	for _, name := range []string{"outer", "inner", "cart", "stock"} {
		selector := "selector: {matchLabels: {app: " + name + "}}"
		if g.chance(50) {
			g.add("RequestAuthentication", name, selector, "jwtRules: [{"+join("issuer: '"+issuer+"', jwks: '"+jwks+"'",
				g.maybe(50, "forwardOriginalToken: true"), g.maybe(30, "outputClaimToHeaders: [{header: x-group, claim: group}]"),
				g.maybe(50, "fromHeaders: [{name: authorization, prefix: Bearer}], fromCookies: [session]", "fromHeaders: [{name: authorization}]",
					"fromParams: [access_token], fromCookies: [session]"))+"}]")
		}
		if g.chance(50) {
			g.add("AuthorizationPolicy", name+"-deny", selector, "action: DENY",
				"rules: [{to: [{operation: {paths: [/admin*], ports: ['8000', '8443', '8080']}}]}]")
		}
		if g.chance(50) {
			g.add("AuthorizationPolicy", name, selector, "rules:", "- to: [{operation: {ports: ['9000', '8081']}}]",
				"- to: [{operation: {paths: [/r0*, /r1*, /r2*, /shop*]}}]", "- "+g.rule(), "- "+g.rule())
		}
	}
	if g.chance(25) {
		g.add("AuthorizationPolicy", "sso", "selector: {matchLabels: {app: outer}}", "action: CUSTOM", "provider: {name: sso}",
			"rules: [{to: [{operation: {paths: [/r4*, /r5*]}}]}]")
	}
}

func (g *generator) rule() string {
	header := func(name, value string) string {
		return "when: [{key: 'request.headers[" + name + "]', values: ['" + value + "']}]"
	}
	return g.pick("from: [{source: {requestPrincipals: ['*']}}]", "from: [{source: {principals: [cluster.local/ns/shop/sa/outer]}}]",
		"from: [{source: {remoteIpBlocks: [203.0.113.0/24]}}]", "from: [{source: {remoteIpBlocks: [198.51.100.0/24]}}]",
		header("x-group", "beta"), header("x-forwarded-client-cert", "*URI=spiffe://cluster.local/ns/shop/sa/web"),
		header("x-envoy-original-path", "/r*"), header("x-forwarded-proto", "https"), header(live.AuthorizerHeader, "*"))
}

func (g *generator) patches() {
	for _, name := range []string{"outer", "inner", "cart"} {
		setting := g.maybe(40, "max_request_headers_kb: 96", "max_request_headers_kb: 4", "strip_any_host_port: true", "via: mesh",
			"common_http_protocol_options: {headers_with_underscores_action: "+g.pick("REJECT_REQUEST", "DROP_HEADER")+"}",
			"path_with_escaped_slashes_action: "+g.pick("REJECT_REQUEST", "UNESCAPE_AND_REDIRECT"),
			"http2_protocol_options: {allow_connect: true}",
			"internal_address_config: {cidr_ranges: [{address_prefix: 203.0.113.0, prefix_len: 24}]}",
			"local_reply_config: {mappers: [{filter: {response_flag_filter: {flags: [NR, UF]}}, status_code: 421}]}")
		if setting == "" {
			continue
		}
		g.add("EnvoyFilter", name, "workloadSelector: {labels: {app: "+name+"}}", "configPatches:", "- applyTo: NETWORK_FILTER",
			"  match: {listener: {filterChain: {filter: {name: envoy.filters.network.http_connection_manager}}}}",
			"  patch: {operation: MERGE, value: {typed_config: {"+setting+",",
			"    '@type': type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager}}}")
	}
}
