package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// Argo Rollouts rejects a route that lacks the destination of its canary subset.
func TestNoPatchRemovesTheCanarySubsetOfARollout(t *testing.T) {
	version := func(apiVersion, kind, name, label string) string {
		labels := "{app: cart, version: " + label + "}"
		return customResource(apiVersion, kind, "shop/"+name, "selector: {matchLabels: "+labels+"}, "+
			"template: {metadata: {labels: "+labels+"}, spec: {containers: [{name: app, image: app}]}}")
	}
	mesh := openMesh + meshtest.Object("Service", "shop/cart", "selector: {app: cart}, ports: [{name: http, port: 80}]") +
		meshtest.Object("DestinationRule", "shop/cart",
			"host: cart, subsets: [{name: v1, labels: {version: v1}}, {name: v2, labels: {version: v2}}]") +
		gatewayWithHosts("LoadBalancer", "'*'") + "---\n" + `apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: cart, namespace: shop}
spec:
  hosts: [cart.example.com]
  gateways: [ops/public]
  http:
  - route:
    - {destination: {host: cart, subset: v1}, weight: 90}
    - {destination: {host: cart, subset: v2}, weight: 10}
`
	stable := version("apps/v1", "Deployment", "cart", "v1")
	base := repository{"mesh.yaml": mesh, "cart.yaml": stable + version("apps/v1", "Deployment", "cart-v2", "v2")}
	for want, workloads := range map[string]string{
		`It stops routing to shop/cart-v2`: stable,
		`!stops routing`:                   version("argoproj.io/v1alpha1", "Rollout", "cart", "v1"),
	} {
		expectText(t, reportOfCommits(t, base, base.with(repository{"cart.yaml": workloads})), `BREAKING`, want)
	}
}

func TestUnknownListenerRejectsTheWholeParent(t *testing.T) {
	gateway := customResource("gateway.networking.k8s.io/v1", "Gateway", "shop/edge",
		"gatewayClassName: istio, listeners: [{name: http, port: 80, protocol: HTTP}]")
	route := customResource("gateway.networking.k8s.io/v1", "HTTPRoute", "shop/site",
		"parentRefs: [{name: edge, sectionName: web}], rules: [{backendRefs: [{name: web, port: 80}]}]")
	_, report, _ := run(t, "lint", "-f", manifestFile(t, openMesh+gateway+route))
	expectText(t, oneLine(report), `does not attach HTTPRoute shop/site to a parent, because of spec\.parentRefs\[0\]\.sectionName`)
}

// The route attaches to both listeners, but only the more specific one serves its host.
func TestRouteWithTwoListenersIsAttached(t *testing.T) {
	gateway := customResource("gateway.networking.k8s.io/v1", "Gateway", "shop/edge", "gatewayClassName: istio, listeners: ["+
		"{name: any, port: 80, protocol: HTTP, hostname: '*.example.com'}, {name: www, port: 80, protocol: HTTP, hostname: www.example.com}]")
	route := customResource("gateway.networking.k8s.io/v1", "HTTPRoute", "shop/site",
		"parentRefs: [{name: edge}], hostnames: [www.example.com], rules: [{backendRefs: [{name: web, port: 80}]}]")
	_, report, _ := run(t, "lint", "-f", manifestFile(t, openMesh+gateway+route))
	expectText(t, oneLine(report), `MA2014`, `!does not attach`)
}

func TestDeletedHostOfAGateway(t *testing.T) {
	site := routeFromOutside("shop/site", "www.example.com", "web")
	blog := routeFromOutside("shop/blog", "blog.example.com", "web")
	comment := commentFor(t, openMesh+gatewayWithHosts("LoadBalancer", "www.example.com, blog.example.com")+site+blog,
		openMesh+gatewayWithHosts("LoadBalancer", "www.example.com")+site, "--accepted", "accepted")
	expectText(t, comment, `Removed blog\.example\.com:80 on`, `!Removed web\.shop`, `--accept 'REASON'`, `!<summary>If the change`)

	anyHost := openMesh + gatewayWithHosts("LoadBalancer", "'*'")
	expectText(t, commentFor(t, anyHost+routeFromOutside("shop/site", "'*'", "web"), anyHost), `Removed web\.shop on`)
}

func TestSettingsOfAnOperatorCiteItsResource(t *testing.T) {
	mesh := func(mode string) string {
		return openMesh + customResource("install.istio.io/v1alpha1", "IstioOperator", "istio-system/main",
			"profile: minimal, meshConfig: {outboundTrafficPolicy: {mode: "+mode+"}}")
	}
	for mode, unwanted := range map[string]string{"REGISTRY_ONLY": `!ConfigMap`, "REGISTRY": `!ConfigMap|mesh config default`} {
		expectText(t, commentFor(t, mesh("ALLOW_ANY"), mesh(mode)), `Cause:\*\* IstioOperator istio-system/main`, unwanted)
	}
}

func TestFailureSaysThatTheGatewaysNamespaceIsAssumed(t *testing.T) {
	gateway := meshtest.Object("Gateway", "ops/public",
		"selector: {istio: ingressgateway}, servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]")
	route := routeFromOutside("shop/site", "www.example.com", "web")
	base := repository{
		"mesh.yaml": openMesh + gateway, "route.yaml": route,
		"istio-ingressgateway/Chart.yaml": "{apiVersion: v2, name: istio-ingressgateway, version: 1.0.0, " +
			"dependencies: [{name: gateway, version: 1.27.0, repository: 'https://istio-release.storage.googleapis.com/charts'}]}",
	}
	report := reportOfCommits(t, base, base.with(repository{"route.yaml": strings.Replace(route, "host: web", "subset: v2, host: web", 1)}))
	expectText(t, report, `gateway istio-system/istio-ingressgateway \(its namespace is assumed\)`)
}

func TestUnreadInputHidesNoNewPublicHost(t *testing.T) {
	mesh := openMesh + gatewayWithHosts("LoadBalancer", "'*'")
	route := routeFromOutside("data/stock", "stock.example.com", "stock")
	invalid := meshtest.Object("VirtualService", "shop/other", "hosts: 5")
	const warning = `data/stock becomes reachable from outside the cluster, without a token unless the input that could not be read requires`
	expectText(t, commentFor(t, mesh, mesh+route+invalid), warning)
	expectText(t, commentFor(t, mesh+invalid, mesh+route+invalid), `data/stock becomes reachable`)

	broken := strings.Replace(route, "[stock.example.com]", "5", 1)
	expectText(t, commentFor(t, mesh+broken, mesh+route), `!becomes reachable`)
	policy := meshtest.Object("AuthorizationPolicy", "data/closed", "action: DENY, rules: [{}]")
	expectText(t, commentFor(t, mesh+route+policy, mesh+route+strings.Replace(policy, "[{}]", "5", 1)), `!becomes reachable`)
}
