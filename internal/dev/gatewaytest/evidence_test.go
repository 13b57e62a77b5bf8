package gatewaytest

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func fromNamespaces(names string) string {
	return webIngress("{from: [{podSelector: {}}, " +
		"{namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: [" + names + "]}]}}]}")
}

func exportedBackend(name, namespace string) string {
	service := "kind: Service\nmetadata: {"
	return strings.Replace(backend(name), service, service+"annotations: {networking.istio.io/exportTo: '.,"+namespace+"'}, ", 1)
}

func TestRoutesDisagree(t *testing.T) {
	old := exportedBackend("docs", "retired") + route("docs")
	added := exportedBackend("wiki", "outer") + route("wiki")
	oldPolicy := route("api") + strings.ReplaceAll(allowing("principals: [cluster.local/ns/retired/sa/front]"), "web", "api")
	checkCases(t, []testCase{
		{"new Service", old, old + added, incomplete, "another route might be the wrong one"},
		{"new Service without the port", old, old + strings.Replace(added, "host: wiki}", "host: wiki, port: {number: 81}}", 1), fails, ""},
		{"new policy", oldPolicy, oldPolicy + route("web") + allowing("namespaces: [shop, outer]"), incomplete, "routes disagree"},
	})
}

func TestOtherSoftwareIsNoGateway(t *testing.T) {
	web := route("web")
	both := web + fromNamespaces("monitoring, outer")
	policyFor := func(namespace, app string) string {
		return strings.NewReplacer("namespace: shop", "namespace: "+namespace, "app: web", "app: "+app).Replace(webPolicy("rules: [{}]"))
	}
	inMonitoring := strings.ReplaceAll(exported("web", "monitoring"), "edge/", "monitoring/")
	checkCases(t, []testCase{
		{"policy drops monitoring", both, web + fromNamespaces("outer"), passes, ""},
		{"policy keeps only monitoring", both, web + fromNamespaces("monitoring"), fails, "web.example.com"},
		{"first route behind a policy for monitoring", fromNamespaces("monitoring"), web + fromNamespaces("monitoring"), fails, ""},
		{"Gateway in monitoring", "", inMonitoring, passes, ""},
		{"policy for Kiali", web, web + policyFor("istio-system", "kiali"), passes, ""},
		{"policy for unknown pods", web, web + policyFor("istio-system", "front-door"), incomplete, "might apply to a gateway"},
		{"policy excludes another namespace", web, web + strings.Replace(fromNamespaces("sandbox"), "In", "NotIn", 1), passes, ""},
		{"policy excludes a likely gateway", web, web + strings.Replace(fromNamespaces("istio-ingress"), "In", "NotIn", 1), incomplete, ""},
	})
}

func TestGatewayBesideOtherWorkloads(t *testing.T) {
	web := route("web")
	shared := workload("edge/login") + meshtest.Object("Service", "edge/login", "selector: {app: login}", "ports: [{name: http, port: 80}]") +
		strings.Replace(route("login"), "namespace: shop", "namespace: edge", 1) + fromNamespaces("edge")
	own := func(app string) string {
		return strings.NewReplacer("namespace: edge", "namespace: shop", "app: ingress", "app: "+app).Replace(publicGateway("80"))
	}
	private := func(name string) string { return strings.Replace(exported(name, "."), "edge/", "", 1) }
	checkCases(t, []testCase{
		{"new route to a shared Gateway", shared, shared + web, passes, "now succeed"},
		{"deleted route of a shared Gateway", shared + web, shared, fails, "web.example.com"},
		{"selector names the namespace", "", own("shop-front") + private("web"), passes, "now succeed"},
		{"all routes are private", own("front") + private("api"), own("front") + private("api") + private("web"), passes, "now succeed"},
		{"deleted private route", own("front") + private("web"), own("front"), fails, "web.example.com"},
		{"first private route", own("front"), own("front") + private("web"), fails, "not exported"},
		{"selector of Istio's chart", own("istio-ingressgateway") + private("api"),
			own("istio-ingressgateway") + private("api") + private("web"), fails, "not exported"},
	})
}

func TestGatewayOfAnotherController(t *testing.T) {
	web := meshtest.Object("HTTPRoute", "shop/web", "hostnames: [web.example.com]", "parentRefs: [{name: shared, namespace: infra}]",
		"rules: [{backendRefs: [{name: web, port: 8080}]}]")
	proxies, cloud := fromNamespaces("envoy-gateway-system"), webIngress("{from: [{ipBlock: {cidr: 35.191.0.0/16}}]}")
	checkCases(t, []testCase{
		{"proxies in another namespace", proxies, proxies + web, passes, ""},
		{"cloud load balancer", cloud, cloud + web, passes, ""},
		{"deleted route", proxies + web, proxies, incomplete, "another controller"},
		{"policy for applications", fromNamespaces("batch"), fromNamespaces("batch") + web, fails, "web.example.com"},
		{"policy drops the Gateway's namespace", web + fromNamespaces("infra, istio-system"), web + fromNamespaces("istio-system"), fails, ""},
	})
}

func TestRepairBehindAPolicy(t *testing.T) {
	web, policy := route("web"), allowing("principals: [cluster.local/ns/outer/sa/front]")
	to := func(destination string) string { return strings.Replace(web, "host: web", destination, 1) + policy }
	checkCases(t, []testCase{
		{"misspelled host", to("host: wbe"), web + policy, passes, "now succeed"},
		{"missing port of another Service", to("host: api, port: {number: 81}"), web + policy, passes, "now succeed"},
		{"undefined subset", to("host: api, subset: v2"), web + policy, passes, "now succeed"},
		{"working backend", to("host: api"), web + policy, incomplete, "only with some gateways"},
		{"backend of another repository", to("host: web.other.svc.cluster.local"), web + policy, incomplete, "only with some gateways"},
		{"break", web + policy, to("host: wbe"), fails, "web.example.com"},
	})
}

// The route stays, so its pods are more likely outside the input than missing.
func TestRestrictedRouteWithoutPods(t *testing.T) {
	service := meshtest.Object("Service", "shop/docs", "selector: {app: docs}", "ports: [{name: http, port: 8080}]")
	checkCases(t, []testCase{
		{"exportTo", service + route("docs"), service + exported("docs", "outer"), incomplete, "only with some gateways"},
	})
}

func TestMisspelledGatewayIdentity(t *testing.T) {
	named := func(id string) string { return route("web") + allowing("principals: [cluster.local/ns/"+id+"]") }
	checkCases(t, []testCase{
		{"corrected account", named("edge/sa/ingres"), named("edge/sa/ingress"), incomplete, "spelling"},
		{"corrected namespace", named("egde/sa/front"), named("edge/sa/front"), incomplete, "spelling"},
		{"corrected exportTo", exported("web", "istio-systm"), exported("web", "istio-system"), incomplete, "spelling"},
		{"removed hyphen", named("edge/sa/ingress-gateway"), named("edge/sa/ingressgateway"), incomplete, "Cause: AuthorizationPolicy"},
		{"either spelling", named("outer/sa/frontdoor"), named("outer/sa/frontdor"), incomplete, "spelling"},
		{"misspelled account", named("edge/sa/public-ingress"), named("edge/sa/public-ingres"), fails, "web.example.com"},
		{"misspelled namespace", named("edge/sa/front"), named("egde/sa/front"), fails, "web.example.com"},
		{"another account", named("edge/sa/front"), named("edge/sa/ingress"), fails, "web.example.com"},
	})
}

func TestSourceConditions(t *testing.T) {
	web := route("web")
	byPrincipal := webPolicy("rules: [{when: [{key: source.principal, values: [cluster.local/ns/outer/sa/front]}]}]")
	byNamespace := webPolicy("rules: [{when: [{key: source.namespace, values: [shop, outer]}]}]")
	checkCases(t, []testCase{
		{"new route", byPrincipal, byPrincipal + web, passes, "now succeed"},
		{"deleted route", byNamespace + web, byNamespace, fails, "gateway outer/"},
		{"new policy", web, web + byNamespace, incomplete, "only with some gateways"},
	})
}

func TestSimilarNames(t *testing.T) {
	plain := strings.Replace(route("api"), "public", "http-gateway", 1)
	secure := strings.Replace(route("web"), "public", "https-gateway", 1)
	selecting := func(role string) string {
		return route("web") + strings.Replace(publicGateway("80"), "app: ingress", "istio: "+role, 1)
	}
	checkCases(t, []testCase{
		{"new route for HTTPS", plain, plain + secure, passes, "now succeed"},
		{"deleted route for HTTPS", plain + secure, plain, fails, "web.example.com"},
		{"corrected selector", selecting("ingresgateway"), selecting("ingressgateway"), passes, "now succeed"},
		{"misspelled selector", selecting("ingressgateway"), selecting("ingresgateway"), fails, "web.example.com"},
	})
}

// If both Gateways select the same pods, their Service can forward port 80 to 8080.
func TestMoveBetweenGatewaysWithoutPods(t *testing.T) {
	public := publicGateway("80") + route("api")
	old := func(selector string) string {
		return strings.NewReplacer("public", "old", "app: ingress", selector, "*.", "web.").Replace(publicGateway("8080") + route("web"))
	}
	database := strings.Replace(backend("db"), "name: http", "name: tcp", 1) + publicGateway("80")
	tcpAt := func(name, selector string) string {
		return meshtest.Object("Gateway", "edge/"+name, "selector: {"+selector+"}",
			"servers: [{port: {number: 5432, name: tcp, protocol: TCP}, hosts: [db.example.com]}]") +
			meshtest.Object("VirtualService", "shop/db", "hosts: [db.example.com]", "gateways: [edge/"+name+"]",
				"tcp: [{route: [{destination: {host: db}}]}]")
	}
	checkCases(t, []testCase{
		{"TCP", database + tcpAt("old", "app: ingress"), database + tcpAt("new", "tier: front"), incomplete, "might select the same pods"},
		{"deleted TCP route", database + tcpAt("old", "app: ingress"), database, fails, ""},
		{"compatible selectors", public + old("tier: front"), public + route("web"), incomplete, "might select the same pods"},
		{"conflicting selectors", public + old("app: other"), public + route("web"), fails, "web.example.com"},
	})
}

// The input installs istiod and an ingress gateway. Only the cluster shows whether the egress gateway exists.
func TestEgressGatewayBesideAnInstalledGateway(t *testing.T) {
	exit := &pods{peer: peer{namespace: "istio-system"}, name: "exit", services: []*service{{name: "exit"}}}
	e := &egress{gateway: &gateway{namespace: "shop", name: "outbound", pods: exit}}
	installed := istiod + meshtest.Namespace("istio-system") + gatewayPods("istio-system/ingress") +
		meshtest.Object("Gateway", "shop/outbound", "selector: {app: exit}",
			"servers: [{port: {number: 443, name: tls, protocol: TLS}, hosts: ["+externalHost+"], tls: {mode: PASSTHROUGH}}]")
	direct := installed + e.render()
	e.isRouted = true
	routed := installed + e.render()
	proxy := gatewayPods("istio-system/exit") +
		meshtest.Object("Service", "istio-system/exit", "selector: {app: exit}", "ports: [{name: tls, port: 443}]")
	checkCases(t, []testCase{
		{"new route", direct, routed, incomplete, "whether the cluster has this Service"},
		{"added gateway", routed, routed + proxy, passes, ""},
		{"deleted gateway", routed + proxy, routed, fails, externalHost},
	})
}
