package declared_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/declared"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

var gateway = meshtest.GatewayWorkload("edge/ingress") +
	object("Service", "edge/ingress", "selector: {app: ingress}", "ports: [{name: http, port: 80}, {name: https, port: 443}]") +
	object("Gateway", "edge/public", "selector: {app: ingress}", `servers: [
  {port: {number: 80, name: http, protocol: HTTP}, hosts: ['*.example.com'], tls: {httpsRedirect: true}},
  {port: {number: 443, name: https, protocol: HTTPS}, hosts: ['*.example.com'], tls: {mode: SIMPLE, credentialName: tls}}]`)

func rule(match, backend string) string {
	return "{match: [{" + match + "}], route: [{destination: {host: " + backend + "}}]}"
}

func prefix(path, backend string) string { return rule("uri: {prefix: "+path+"}", backend) }

func site(rules ...string) string {
	return object("VirtualService", "shop/site", "hosts: [shop.example.com]", "gateways: [edge/public]",
		"http: ["+strings.Join(rules, ",")+"]")
}

func edited(text string, pairs ...string) string { return strings.NewReplacer(pairs...).Replace(text) }

func second(text string) string { return edited(text, "name: site", "name: second") }

var web, cart, root = prefix("/web", "web"), prefix("/cart", "cart"), prefix("/", "web")

func TestNewGatewayRoutes(t *testing.T) {
	old, added := site(web), site(web, cart)
	to := func(backend string) string { return site(web, prefix("/cart", backend)) }
	split := func(weight string) string {
		return site(web, "{route: [{destination: {host: cart}, weight: 90}, {destination: {host: cart, subset: v2}, weight: "+weight+"}]}")
	}
	edits := []edit{
		{"works", old, added, ""},
		{"policy omits the gateway", old + onlyWeb, added + onlyWeb, dataplane.DeniedByPolicy},
		{"regex", old + onlyWeb, site(web, rule("uri: {regex: '/c/[0-9]+'}", "cart")) + onlyWeb, dataplane.DeniedByPolicy},
		{"already failed", added + onlyWeb, second(added) + onlyWeb, ""},
		{"DENY rule", old, added + policy("cart", "DENY", "{from: [{source: {namespaces: [edge]}}]}"), ""},
		{"NetworkPolicy", old, added + object("NetworkPolicy", "shop/cart", "podSelector: {matchLabels: {app: cart}}"),
			dataplane.BlockedByNetworkPolicy},
		{"no leading slash", old, site(web, prefix("cart", "cart")), declared.RouteNotApplied},
		{"variable as a path", old, site(web, prefix("var-path", "cart")), ""},
		{"wrong port", old, to("cart, port: {number: 8080}"), dataplane.NoCluster},
		{"mistyped backend", old, to("cartt"), dataplane.NoCluster},
		{"backend elsewhere", old, to("blog.cms.svc.cluster.local"), ""},
		{"broken share", old, split("10"), dataplane.NoCluster},
		{"no share", old, split("0"), ""},
		{"scaled to zero", old, to("idle") + edited(app("shop/idle"), "replicas: 1", "replicas: 0"), ""},
		{"wrong selector", old, to("pay") + edited(app("shop/pay"), "selector: {app: pay}", "selector: {app: x}"), dataplane.NoHealthyUpstream},
		{"direct response", old, site(web, "{directResponse: {status: 403}}"), ""},
		{"host not on the Gateway", old, edited(old, "[shop.example.com]", "[shop.example.com, shop.example.org]"), declared.RouteNotApplied},
		{"Service name as a host", old, edited(old, "[shop.example.com]", "[shop.example.com, web, web.shop]"), ""},
		{"Gateway without its namespace", "", edited(old, "edge/public", "public"), declared.RouteNotApplied},
		{"Gateway elsewhere", "", edited(old, "edge/public", "platform/shared"), ""},
		{"port of no server", old, site(edited(prefix("/cart", "cart"), "{uri:", "{port: 9999, uri:"), web), declared.RouteNotApplied},
		{"no gateways", "", edited(old, "gateways: [edge/public],", ""), declared.RouteNotApplied},
		{"not exported", "", edited(old, "hosts:", "exportTo: [.], hosts:"), declared.RouteNotApplied},
		{"missing delegate", old, site(web, "{delegate: {name: cart, namespace: shop}}"), declared.RouteNotApplied},
		{"delegate elsewhere", old, site(web, "{delegate: {name: blog, namespace: cms}}"), ""},
		{"port not exposed", "", object("Gateway", "shop/tcp", "selector: {app: ingress}",
			"servers: [{port: {number: 9000, name: tcp, protocol: TCP}, hosts: ['*']}]") +
			object("VirtualService", "shop/tcp", "hosts: ['*'], gateways: [tcp], tcp: ["+rule("port: 9000", "cart")+"]"), dataplane.NotExposed},
	}
	t.Run("sidecars", func(t *testing.T) { checkRoutes(t, apps+gateway, edits) })
	t.Run("ambient", func(t *testing.T) { checkRoutes(t, inAmbientMode(apps)+gateway, edits) })
}

func TestRoutesBehindHTTPPolicies(t *testing.T) {
	old, added := site(web), site(web, cart)
	const token = "{from: [{source: {requestPrincipals: ['*']}}]}"
	jwt := object("RequestAuthentication", "shop/jwt", `jwtRules: [{issuer: shop, jwks: '{"keys":[{"kty":"oct","k":"c2VjcmV0"}]}'}]`)
	atGateway := func(text string) string { return edited(text, "namespace: shop", "namespace: edge") }
	allow := func(operation string) string { return policy("cart", "ALLOW", "{to: [{operation: {"+operation+"}}]}") }
	stripped := site(web, edited(prefix("/cart/", "cart"), "route:", "rewrite: {uri: /}, route:"))
	checkRoutes(t, apps+gateway, []edit{
		{"token", old, added + jwt + policy("cart", "ALLOW", token), ""},
		{"token of an unknown issuer", old, added + policy("cart", "ALLOW", token), ""},
		{"API key", old, added + policy("cart", "ALLOW", "{when: [{key: 'request.headers[x-key]', values: [k]}]}"), ""},
		{"client addresses", old, added + atGateway(policy("ingress", "ALLOW", "{from: [{source: {ipBlocks: [8.8.8.0/24]}}]}")), ""},
		{"pod addresses", old, added + policy("cart", "ALLOW", "{from: [{source: {ipBlocks: [172.16.0.0/16]}}]}"), ""},
		{"fault behind a token", old, added + onlyWeb + atGateway(jwt+policy("ingress", "DENY", edited(token, "request", "notRequest"))),
			dataplane.DeniedByPolicy},
		{"gateway allows other paths", old, added + atGateway(edited(allow("paths: [/web*]"), "cart", "ingress")), dataplane.DeniedByPolicy},
		{"one operation", old, added + allow("paths: [/cart/items], methods: [POST]"), ""},
		{"other paths", old, added + allow("paths: [/health]"), dataplane.DeniedByPolicy},
		{"other method", added, site(web, cart, rule("method: {exact: PUT}", "cart")) + allow("methods: [GET]"), dataplane.DeniedByPolicy},
		{"rewritten path", old, stripped + allow("paths: [/items]"), ""},
		{"path before the rewrite", old, stripped + allow("paths: [/cart/*]"), dataplane.DeniedByPolicy},
		{"closed path", old, added + onlyWeb + policy("cart", "DENY", "{to: [{operation: {paths: [/cart, /cart/*]}}]}"), ""},
	})
}

// Envoy uses the first route that matches.
func TestHiddenRoutes(t *testing.T) {
	const hidden, closed = declared.RouteHidden, "{directResponse: {status: 503}}"
	both := rule("uri: {prefix: /cart}}, {uri: {prefix: /basket}", "cart")
	checkRoutes(t, apps+gateway, []edit{
		{"swapped", site(cart, root), site(root, cart), hidden},
		{"appended", site(root), site(root, cart), hidden},
		{"shorter prefix", site(cart), site(prefix("/c", "web"), cart), hidden},
		{"behind a regex", site(cart), site(rule("uri: {regex: '^/.*'}", "web"), cart), hidden},
		{"regex behind a prefix", site(web), site(web, rule("uri: {regex: '/web/[0-9]+'}", "cart")), hidden},
		{"regex with an alternative", site(web), site(web, rule("uri: {regex: '/web/a|/b'}", "cart")), ""},
		{"more specific", site(cart), site(prefix("/cart/new", "web"), cart), ""},
		{"header first", site(cart), site(rule("headers: {beta: {exact: a}}", "web"), cart), ""},
		{"same action", site(root), site(root, web), ""},
		{"one of two matches", site(both), site(prefix("/basket", "web"), both), ""},
		{"already hidden", site(root, cart), site(prefix("/new", "cart"), root, cart), ""},
		{"maintenance page", site(cart), site(closed, cart), ""},
		{"behind a default error", site(closed), site(closed, cart), hidden},
		{"older resource", site(web), site(web) + second(site(prefix("/web/cart", "cart"))), hidden},
		{"older catch-all", site(root), site(root) + second(site(cart)), ""},
		{"copy", site(cart), site(cart) + second(site(prefix("/cart", "cart, port: {number: 80}"))), ""},
	})
}

func TestGatewayAPIRoutes(t *testing.T) {
	listeners := edited(object("Gateway", "edge/main", "gatewayClassName: istio", `listeners: [
  {name: a, port: 80, protocol: HTTP, hostname: '*.example.com', allowedRoutes: {namespaces: {from: All}}},
  {name: b, port: 8080, protocol: HTTP, hostname: '*.example.com', allowedRoutes: {namespaces: {from: All}}},
  {name: own, port: 81, protocol: HTTP, hostname: '*.example.com'}]`), "networking.istio.io", "gateway.networking.k8s.io")
	route := object("HTTPRoute", "shop/site", "parentRefs: [{name: main, namespace: edge}]", "hostnames: [shop.example.com]",
		"rules: [{matches: [{path: {value: /cart}}], backendRefs: [{name: cart, port: 80}]}]")
	on := func(section string) string { return edited(route, "name: main", "name: main, sectionName: "+section) }
	toWeb := second(edited(route, "name: cart", "name: web"))
	checkRoutes(t, apps+listeners+app("edge/auth"), []edit{
		{"works", "", route, ""},
		{"policy", onlyWeb, onlyWeb + route, dataplane.DeniedByPolicy},
		{"port", "", edited(route, "port: 80", "port: 81"), dataplane.NoCluster},
		{"section", "", on("https"), declared.RouteNotApplied},
		{"already rejected", on("https"), edited(on("https"), "/cart", "/basket"), ""},
		{"namespace not allowed", "", on("own"), declared.RouteNotApplied},
		{"parent without its namespace", "", edited(route, ", namespace: edge", ""), declared.RouteNotApplied},
		{"parent elsewhere", "", edited(route, "main, namespace: edge", "shared, namespace: platform"), ""},
		{"other controller", "", edited(listeners+route, "main", "other", "istio", "cilium"), ""},
		{"second hostname", route, edited(route, "[shop.example.com]", "[shop.example.com, shop.example.org]"), declared.RouteNotApplied},
		{"no ReferenceGrant", "", edited(route, "name: cart", "name: auth, namespace: edge"), declared.RouteNotApplied},
		{"ReferenceGrant elsewhere", "", edited(route, "name: cart", "name: blog, namespace: cms"), ""},
		{"same match", route, route + toWeb, declared.RouteHidden},
		{"same match on one listener", on("a"), on("a") + toWeb, ""},
		{"shorter prefix", route, route + edited(toWeb, "/cart", "/"), ""},
	})
}

func TestMeshRoutes(t *testing.T) {
	routes := func(rules ...string) string {
		return object("VirtualService", "shop/site", "hosts: [cart]", "http: ["+strings.Join(rules, ",")+"]")
	}
	all, beta := prefix("/", "cart"), rule("headers: {beta: {exact: a}}", "cart, subset: v2")
	edits := []edit{
		{"works", routes(all), routes(web, all), ""},
		{"subset", routes(all), routes(beta, all), dataplane.NoCluster},
		{"appended", routes(all), routes(all, web), declared.RouteHidden},
		{"no client is allowed yet", "", routes(all) + policy("cart", "ALLOW", ""), ""},
		{"second resource", routes(all), routes(all) + second(routes(web)), declared.RouteNotApplied},
	}
	t.Run("sidecars", func(t *testing.T) { checkRoutes(t, apps, edits) })
	withWaypoint := edited(inAmbientMode(apps), ambient, ambient+", istio.io/use-waypoint: waypoint") + meshtest.Waypoint("shop/waypoint")
	t.Run("waypoint", func(t *testing.T) { checkRoutes(t, withWaypoint, edits) })
	checkRoutes(t, inAmbientMode(apps), []edit{{"no waypoint", "", routes(web, all), declared.RouteNotApplied}})
}

func TestIngresses(t *testing.T) {
	ingress := func(class, backend, port string) string {
		text := object("Ingress", "shop/site", "rules: [{host: shop.example.com, http: {paths: [{path: /cart, pathType: Prefix, "+
			"backend: {service: {name: "+backend+", port: {number: "+port+"}}}}]}}]")
		return edited(meshtest.Annotated(text, "kubernetes.io/ingress.class: "+class), "networking.istio.io", "networking.k8s.io")
	}
	controllers := "---\n{apiVersion: install.istio.io/v1alpha1, kind: IstioOperator, " +
		"metadata: {name: a, namespace: istio-system}, spec: {}}\n" +
		meshtest.Workload{Name: "edge/nginx", Labels: "app.kubernetes.io/name: ingress-nginx, app.kubernetes.io/component: controller"}.String()
	checkRoutes(t, apps+controllers, []edit{
		{"Istio", "", ingress("istio", "cart", "80"), ""},
		{"Istio, policy", onlyWeb, onlyWeb + ingress("istio", "cart", "80"), dataplane.DeniedByPolicy},
		{"nginx", "", ingress("nginx", "cart", "80"), ""},
		{"nginx, policy", onlyWeb, onlyWeb + ingress("nginx", "cart", "80"), dataplane.DeniedByPolicy},
		{"nginx, port", "", ingress("nginx", "cart", "81"), dataplane.NoServicePort},
		{"load balancer", "", ingress("alb", "cart", "80"), ""},
		{"load balancer, backend", "", ingress("alb", "cartt", "80"), dataplane.NoSuchHost},
		{"unknown controller", onlyWeb, onlyWeb + ingress("other", "cart", "80"), ""},
	})
}

func TestNewHostNeedsACertificate(t *testing.T) {
	secure := meshtest.GatewayWorkload("edge/in") + object("Service", "edge/in", "selector: {app: in}, ports: [{name: https, port: 443}]") +
		object("Gateway", "edge/public", "selector: {app: in}",
			"servers: [{hosts: ['*'], port: {name: https, number: 443, protocol: HTTPS}, tls: {mode: SIMPLE, credentialName: site}}]")
	certificate := func(names string) string {
		return edited(object("Certificate", "edge/site", "secretName: site, dnsNames: ["+names+"]"), "networking.istio.io", "cert-manager.io")
	}
	one, own := site(web), certificate("shop.example.com")
	two := edited(one, "[shop.example.com]", "[shop.example.com, www.example.com]")
	checkRoutes(t, apps+secure, []edit{
		{"forgotten", one + own, two + own, declared.NotInCertificate},
		{"wildcard", one + own, two + certificate("'*.example.com'"), ""},
		{"unverified origin certificate", one + certificate("origin.internal"), two + certificate("origin.internal"), ""},
		{"Secret from elsewhere", one, two, ""},
	})
}
