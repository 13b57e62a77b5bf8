package plugin_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

var (
	partnersGateway = meshtest.Object("Gateway", "edge/partners", "selector: {app: ingress}",
		"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: [partners.example.com]}]")
	partnersRoute = strings.Replace(publicRoute("shop/partners", "partners.example.com", "cart"), "edge/public", "edge/partners", 1)

	// localGateway is like Knative's: a second, cluster-local Service for the pods of the ingress gateway.
	localGateway = meshtest.Object("Gateway", "edge/local", "selector: {app: ingress}",
		"servers: [{port: {number: 8081, name: http, protocol: HTTP}, hosts: ['*']}]") +
		meshtest.Labeled(meshtest.Object("Service", "edge/local", "selector: {app: ingress}",
			"ports: [{name: http2, port: 80, targetPort: 8081}]"), "experimental.istio.io/disable-gateway-port-translation: 'true'")

	// The picker serves its own TLS, as in the chart of the Gateway API Inference Extension.
	pickerTLS = meshtest.Object("DestinationRule", "models/picker", "host: picker",
		"trafficPolicy: {tls: {mode: SIMPLE, insecureSkipVerify: true}}")
	poolWithTLSPicker = gatewayAPIObject("Gateway", "models/llm", "gatewayClassName: istio",
		"listeners: [{name: http, port: 80, protocol: HTTP}]") +
		outageMesh{}.object("inference.networking.k8s.io/v1", "InferencePool", "models/chat", "selector: {matchLabels: {app: chat}}",
			"targetPorts: [{number: 8000}]", "endpointPickerRef: {name: picker, port: {number: 9002}}") +
		meshtest.Workload{Name: "models/chat", Ports: "{containerPort: 8000}"}.String() + meshtest.Workload{Name: "models/picker"}.String() +
		meshtest.Object("Service", "models/picker", "selector: {app: picker}", "ports: [{name: grpc, port: 9002}]") + pickerTLS
	poolRoute = meshtest.Object("HTTPRoute", "models/chat", "parentRefs: [{name: llm}]", "hostnames: [chat.example.com]",
		"rules: [{backendRefs: [{group: inference.networking.k8s.io, kind: InferencePool, name: chat}]}]")
)

func istiodWith(arguments, env string) string {
	return meshtest.Object("Deployment", "istio-system/istiod", "selector: {matchLabels: {app: istiod}}",
		"template: {metadata: {labels: {app: istiod}}, spec: {containers: [{name: discovery, image: 'pilot:1.31.0', "+
			"args: [discovery, "+arguments+"], env: ["+env+"]}]}}")
}

func istiodWithPools(clusterDomain string) string {
	return istiodWith("--domain, "+clusterDomain, "{name: ENABLE_GATEWAY_API_INFERENCE_EXTENSION, value: 'true'}")
}

// renderedInstallation replaces the IstioOperator of an example cluster with the manifests of istiod's chart.
func renderedInstallation(cluster, network string, arguments ...string) manifestEdit {
	return allEdits(withoutObject("kind: IstioOperator"), withObjects(
		istiodWith(strings.Join(arguments, ", "), "{name: CLUSTER_ID, value: "+cluster+"}, {name: PILOT_ENABLE_AMBIENT, value: 'true'}, "+
			"{name: AMBIENT_ENABLE_MULTI_NETWORK, value: 'true'}"),
		meshtest.MeshConfig(`serviceScopeConfigs: [{scope: GLOBAL, servicesSelector: {matchLabels: {istio.io/global: "true"}}}]`),
		fmt.Sprintf("---\napiVersion: v1\nkind: ConfigMap\nmetadata: {namespace: istio-system, name: istio-sidecar-injector}\n"+
			"data: {values: '{\"global\": {\"network\": %q}}'}\n", network)))
}

// expectBothWays checks a change that only adds manifests, as a new revision and as an overlay.
func (m outageMesh) expectBothWays(base, added string, status int, text string) {
	m.Helper()
	m.expect(status, text, "diff", m.file(base), m.file(base+added), "--fail-on", recommendedCheck)
	m.expect(status, text, "diff", "--base", m.file(base), "-f", outageMesh{T: m.T}.file(added), "--fail-on", recommendedCheck)
}

func gatewayAPIRoute(name, host, parent string, port int) string {
	return meshtest.Object("HTTPRoute", name, "parentRefs: [{namespace: edge, name: "+parent+"}]", "hostnames: ["+host+"]",
		fmt.Sprintf("rules: [{backendRefs: [{name: web, port: %d}]}]", port))
}

func TestFirstRouteToMissingGateway(t *testing.T) {
	m := outageMesh{t, storefront["shop.yaml"]}
	route := storefront["route.yaml"]
	m.expectBothWays("", route, passes, "No new failures")
	m.expectBothWays("", strings.Replace(route, "number: 80", "number: 81", 1), breaks, "www.example.com")
	m.expectBothWays("", publicRoute("shop/web", "www.example.com", "web.other.svc.cluster.local"), passes, "")
	m.expectBothWays("", gatewayAPIRoute("shop/web", "www.example.com", "front", 80), passes, "No new failures")
	m.expectBothWays("", gatewayAPIRoute("shop/web", "www.example.com", "front", 81), breaks, "www.example.com")

	known := gatewayAPIRoute("shop/web", "www.example.com", "front", 80)
	m.expectBothWays(known, gatewayAPIRoute("shop/new", "new.example.com", "front, sectionName: https", 80), passes, "No new failures")
	m.expectBothWays(known, gatewayAPIRoute("shop/new", "new.example.com", "front, sectionName: https", 81), breaks, "new.example.com")

	// Nothing shows whether an assumed Gateway receives the requests of a deleted gateway or route.
	elsewhere := strings.NewReplacer("edge/public", "infra/outer", "name: web}\n", "name: site}\n").Replace(route)
	m.diff(storefront["edge.yaml"]+route, elsewhere, noVerdict, "www.example.com")
	m.diff(route, elsewhere, noVerdict, "www.example.com")
}

func TestAssumedGatewayJoinsTheInput(t *testing.T) {
	m := outageMesh{t, storefront["shop.yaml"]}
	gateway := func(servers ...string) string {
		return meshtest.Object("Gateway", "edge/public", "selector: {istio: ingressgateway}", "servers: ["+strings.Join(servers, ", ")+"]")
	}
	http := func(hosts string) string {
		return "{port: {number: 80, name: http, protocol: HTTP}, hosts: [" + hosts + "]}"
	}
	https := func(hosts string) string {
		return "{port: {number: 443, name: https, protocol: HTTPS}, tls: {mode: SIMPLE, credentialName: site}, hosts: [" + hosts + "]}"
	}
	www := storefront["route.yaml"]
	routes := www + publicRoute("shop/help", "help.example.com", "web")
	for _, added := range []string{
		gateway(http("www.example.com, help.example.com")), gateway(https("'shop/*.example.com'")),
		gateway(http("www.example.com"), https("'*'")),
	} {
		m.expectBothWays(routes, added, passes, "")
		m.diff(routes, www+added, breaks, "help.example.com")
	}
	for _, added := range []string{gateway(http("www.example.com")), gateway(http("'./*'"))} {
		m.expectBothWays(routes, added, noVerdict, "VirtualService shop/help")
		m.diff(routes, www+added, noVerdict, "VirtualService shop/help")
	}

	// An exact host takes the connections from the wildcard of another Gateway, and has no route.
	other := meshtest.Object("Gateway", "shop/wildcard", "selector: {istio: ingressgateway}", "servers: ["+https("'*.example.org'")+"]") +
		strings.Replace(publicRoute("shop/blog", "blog.example.org", "web"), "edge/public", "wildcard", 1)
	m.expectBothWays(other+www, gateway(https("www.example.com")), passes, "")
	m.expectBothWays(other+www, gateway(https("www.example.com, blog.example.org")), breaks, "blog.example.org")
}

func TestAssumedGatewayAPIGatewayJoinsTheInput(t *testing.T) {
	m := outageMesh{t, storefront["shop.yaml"]}
	gateway := func(class, listener string) string {
		return gatewayAPIObject("Gateway", "edge/front", "gatewayClassName: "+class,
			"listeners: [{name: web, port: 8080, protocol: HTTP, "+listener+"}]")
	}
	const fromAll = "allowedRoutes: {namespaces: {from: All}}"
	route := gatewayAPIRoute("shop/web", "www.example.com", "front", 80)
	m.expectBothWays(route, gateway("istio", fromAll), passes, "")
	m.expectBothWays(route, gateway("cilium", fromAll), passes, "")
	m.expectBothWays(route, gateway("istio", ""), noVerdict, "HTTPRoute shop/web")
	m.expectBothWays(route, gateway("istio", "hostname: shop.example.com, "+fromAll), noVerdict, "HTTPRoute shop/web")
	m.diff(route, gateway("istio", fromAll), breaks, "www.example.com")
}

func TestAdditionalServiceOfMissingGateway(t *testing.T) {
	public := meshtest.Object("Gateway", "edge/public", "selector: {app: ingress}",
		"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]")
	m := outageMesh{t, storefront["shop.yaml"] + public}
	route := storefront["route.yaml"]
	loadBalancer := func(name string, port int) string {
		return meshtest.Object("Service", name, "type: LoadBalancer", "selector: {app: ingress}",
			fmt.Sprintf("ports: [{name: http, port: %d}]", port))
	}
	withEmptyLabel := strings.Replace(localGateway, "translation: 'true'", "translation: ''", 1) // istiod ignores the value
	for _, additional := range []string{localGateway, withEmptyLabel, loadBalancer("edge/mqtt", 1883)} {
		m.expect(passes, "", "lint", "-f", m.file(additional+route))
		m.diff(additional+route, additional, breaks, "www.example.com")
	}
	m.expect(breaks, "Gateway edge/public", "lint", "-f", m.file(loadBalancer("edge/ingress", 1883)+route))
	for _, name := range []string{"edge/ingress", "edge/internet"} {
		m.diff(loadBalancer(name, 80)+route, loadBalancer(name, 1883)+route, breaks, "www.example.com")
	}
}

func TestGuessedSidecarNeitherHidesNorProves(t *testing.T) {
	m := outageMesh{t, poolWithTLSPicker}
	labeled := meshtest.Namespaces("models")
	m.expect(passes, "sidecar is only assumed", "lint", "-f", m.file(poolRoute))
	m.omits("ISTIO_MUTUAL", "lint", "-f", m.file(poolRoute))
	m.expect(passes, "only assumed", "lint", "-f", m.file(poolRoute+storefront["shop.yaml"]))
	m.expect(breaks, "error[MA1009]", "lint", "-f", m.file(poolRoute+labeled))
	m.expect(breaks, "error[MA1009]", "lint", "-f", m.file(poolRoute), "--inject", "all")
	m.expect(breaks, "error[MA1009]", "lint", "-f", m.file(poolRoute+meshtest.Object("PeerAuthentication", "models/default")))

	m.diff(poolRoute, "", breaks, "chat.example.com")
	m.expectBothWays("", poolRoute, passes, "")
	m.expectBothWays(labeled, poolRoute, breaks, "chat.example.com")
	m.expectBothWays(poolRoute, labeled, breaks, "chat.example.com")
	m.omits("chat.example.com", "diff", m.file(poolRoute), m.file(poolRoute+meshtest.Namespace("models", "istio-injection: disabled")))
	withoutTLS := outageMesh{t, strings.Replace(poolWithTLSPicker, pickerTLS, "", 1)}
	withoutTLS.diff(poolRoute+pickerTLS, poolRoute, noVerdict, "picker")

	snap := t.TempDir() + "/mesh.snap"
	m.expect(passes, "", "snapshot", "-o", snap, "-f", m.file(poolRoute))
	m.expect(passes, "No difference", "diff", snap, m.file(poolRoute))
	m.expect(breaks, "chat.example.com", "diff", "--on", snap, "--delete", "httproute/models/chat", "--fail-on", "lost")
}

func TestGuessedSidecarOfHTTPSBackend(t *testing.T) {
	m := outageMesh{t, appWithService("shop/web")}
	route := storefront["route.yaml"]
	tls := meshtest.Object("DestinationRule", "shop/web", "host: web", "trafficPolicy: {tls: {mode: SIMPLE, insecureSkipVerify: true}}")
	m.diff(tls+route, tls, noVerdict, "only assumed")
	m.diff(tls+route, route, noVerdict, "accepts plaintext instead of TLS")
	m.diff(route, tls+route, noVerdict, "only assumed")
	m.diff(meshtest.Namespaces("shop")+route, meshtest.Namespaces("shop")+tls+route, breaks, "www.example.com")
}

// Istio's injection templates start each proxy with --domain NAMESPACE.svc.DOMAIN, from which istiod derives short names.
func TestShortNamesWithAnotherClusterDomain(t *testing.T) {
	m := outageMesh{t, istiodWithPools("corp.internal") + storefront["shop.yaml"] + meshtest.Namespaces("office") +
		meshtest.Object("PeerAuthentication", "shop/default", "mtls: {mode: STRICT}")}
	client := clientOf("office/job", "http://web.shop", "")
	m.explain("office/job http://web.shop", client, passes, "web.shop.svc.corp.internal")
	m.expectBothWays("", client, passes, "")
}

func withZtunnelIn(cluster string) manifestEdit {
	return withObjects(outageMesh{}.object("apps/v1", "DaemonSet", "istio-system/ztunnel", "selector: {matchLabels: {app: ztunnel}}",
		"template: {metadata: {labels: {app: ztunnel}}, spec: {serviceAccountName: ztunnel, containers: [{name: istio-proxy, "+
			"image: 'ztunnel:1.31.0', args: [proxy, ztunnel], env: [{name: ISTIO_META_CLUSTER_ID, value: "+cluster+"}]}]}}"))
}

// istiod authenticates ztunnel's token in the cluster that ztunnel names (security/pkg/server/ca/authenticate/kubeauth).
func TestZtunnelClusterNameWithRemote(t *testing.T) {
	claims := func(cluster string) string {
		return exampleCluster(t, "west", renderedInstallation("west", "west-network"), withZtunnelIn(cluster))
	}
	remote := "--remote=east=" + exampleCluster(t, "east")
	for _, c := range []struct {
		before, after string
		want          int
	}{{"west", "Kubernetes", breaks}, {"west", "east", breaks}, {"Kubernetes", "west", passes}} {
		status, _, text := diffClusters(t, claims(c.before), claims(c.after), remote)
		if status != c.want {
			t.Errorf("from %s to %s: exit code %d, want %d\n%s", c.before, c.after, status, c.want, text)
		}
	}
}

// istiod accepts a name if --clusterAliases maps exactly that name to its own cluster ID (getKubeClient in kubeauth).
func TestZtunnelClusterAlias(t *testing.T) {
	installation := renderedInstallation("west", "west-network",
		"'--clusterAliases=northwest=west,next=west2'", "--clusterAliases", "old=west")
	base := exampleCluster(t, "west", installation, withZtunnelIn("west"))
	for name, want := range map[string]int{"northwest": passes, "old": passes, "thwest": breaks, "next": breaks} {
		status, _, text := diffClusters(t, base, exampleCluster(t, "west", installation, withZtunnelIn(name)))
		if status != want {
			t.Errorf("ztunnel in cluster %s: exit code %d, want %d\n%s", name, status, want, text)
		}
	}
}

func TestAmbientClustersWithoutIstiod(t *testing.T) {
	applications := allEdits(withoutObject("kind: IstioOperator"), withoutEastWestGateway)
	base := exampleCluster(t, "west", applications)
	head := exampleCluster(t, "west", applications, notGlobal("payment"))
	outageMesh{T: t}.expect(noVerdict, "Next: Use --on with a snapshot of all clusters", "diff", base, head,
		"--remote=east="+exampleCluster(t, "east", applications), "--fail-on", "lost")
}

// Format 17 did not record that the picker's sidecar is a guess, and gave that sidecar the default cluster domain.
func TestCompatGuessedSidecar(t *testing.T) {
	const snap, manifests = compatDir + "a421e890/picker.snap", compatDir + "a421e890/picker.yaml"
	m := outageMesh{T: t}
	m.expect(passes, "No difference", "diff", snap, manifests)
	m.expect(breaks, "BREAKING", "diff", "--on", snap, "--delete", "httproute/llm/chat", "--fail-on", "lost")
}
