package plugin_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// outageMesh runs commands on the mesh of the outage scripts, with further manifests.
type outageMesh struct {
	*testing.T
	shared string
}

func newOutageMesh(t *testing.T) outageMesh {
	text, err := os.ReadFile("../testdata/outages/mesh.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return outageMesh{t, string(text)}
}

func (m outageMesh) file(manifests string) string {
	return writeMesh(m.T, []string{m.shared + manifests})
}

// expect checks the exit code, and that the output contains a text, regardless of line breaks.
func (m outageMesh) expect(status int, text string, args ...string) {
	m.Helper()
	got, stdout, stderr := run(m.T, args...)
	if got != status || !strings.Contains(strings.Join(strings.Fields(stdout), " "), text) {
		m.Errorf("exit code %d, want %d and %q:\n%s%s", got, status, text, stdout, stderr)
	}
}

func (m outageMesh) diff(base, head string, status int, text string) {
	m.Helper()
	m.expect(status, text, "diff", m.file(base), m.file(head), "--fail-on", "lost")
}

func (m outageMesh) explain(request, manifests string, status int, text string) {
	m.Helper()
	m.expect(status, text, append([]string{"explain", "-f", m.file(manifests)}, strings.Fields(request)...)...)
}

// lint expects a warning or error with a text or, if the text is empty, none.
func (m outageMesh) lint(manifests, text string, flags ...string) {
	m.Helper()
	m.expect(min(len(text), 1), text, append([]string{"lint", "--fail-on", "warning", "-f", m.file(manifests)}, flags...)...)
}

func (outageMesh) object(apiVersion, kind, name string, spec ...string) string {
	return strings.Replace(meshtest.Object(kind, name, spec...), "networking.istio.io/v1", apiVersion, 1)
}

// app returns a Deployment and its Service.
func (outageMesh) app(name, annotations string) string {
	_, app, _ := strings.Cut(name, "/")
	return meshtest.Workload{Name: name, Annotations: annotations}.String() +
		meshtest.Object("Service", name, "selector: {app: "+app+"}", "ports: [{name: http, port: 8080}]")
}

func TestOutageTLSSecret(t *testing.T) {
	m := newOutageMesh(t)
	gateway := meshtest.Object("Gateway", "shop/secure", "selector: {istio: ingress}",
		"servers: [{port: {number: 443, name: https, protocol: HTTPS}, hosts: ['*'], tls: {mode: SIMPLE, credentialName: site}}]")
	in := func(namespace string) string {
		return m.object("cert-manager.io/v1", "Certificate", namespace+"/site", "secretName: site")
	}
	m.diff(gateway+in("edge"), gateway, 3, "no manifest provides TLS Secret edge/site")
	m.diff(gateway+in("shop"), gateway+in("edge"), 0, "")

	saved := t.TempDir() + "/mesh.snap"
	m.expect(0, "", "snapshot", "-o", saved, "-f", m.file(gateway+in("edge")))
	m.expect(3, "MA1042", "diff", saved, m.file(gateway+in("shop")), "--fail-on", "lost")
	for _, on := range []string{saved, m.file(gateway)} {
		base, head := writeMesh(t, []string{gateway + in("edge")}), writeMesh(t, []string{gateway})
		m.expect(3, "Secret edge/site", "diff", base, head, "--on", on, "--fail-on", "lost")
	}

	m.shared = meshtest.Object("VirtualService", "shop/site", "hosts: ['*']", "gateways: [secure]", // without the gateway's pods
		"http: [{route: [{destination: {host: web}}]}]") + gateway
	m.diff(in("dmz"), "", 3, "TLS Secret site ")
	m.diff(in("dmz")+in("shop"), in("dmz"), 0, "")
	m.lint(in("dmz"), "")
}

func TestOutageUndiscoveredNamespace(t *testing.T) {
	m := newOutageMesh(t)
	selectors := meshtest.MeshConfig("discoverySelectors: [{matchExpressions: [{key: hidden, operator: DoesNotExist}]}]")
	tools := func(labels string) string {
		return selectors + meshtest.Namespace("tools", labels) + meshtest.Workload{Name: "tools/job"}.String()
	}
	hidden, visible := tools("hidden: x, istio-injection: enabled"), tools("istio-injection: enabled")
	m.expect(3, "istio-ca-root-cert", "diff", m.file(tools("hidden: x")), m.file(hidden), "--fail-on", "lost", "--all")
	m.diff(visible, hidden, 0, "") // the ConfigMap remains
	m.lint(hidden, "may not start in namespace tools")
	m.lint(hidden+"---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: istio-ca-root-cert, namespace: tools}}", "")

	m.shared = strings.NewReplacer("istio-injection: enabled", meshtest.Ambient,
		"REVISION, value: default", "PILOT_ENABLE_AMBIENT, value: 'true'").Replace(m.shared) + selectors +
		m.object("apps/v1", "DaemonSet", "nodes/ztunnel", "selector: {matchLabels: {app: ztunnel}}",
			"template: {metadata: {labels: {app: ztunnel}}, spec: {containers: [{name: istio-proxy, image: ztunnel, args: [proxy, ztunnel]}]}}")
	m.diff(meshtest.Namespace("nodes"), meshtest.Namespace("nodes", "hidden: x"), 1, "exclude the namespace of ztunnel")
}

func TestOutageNginxHTTP10(t *testing.T) {
	m := newOutageMesh(t)
	ui := func(image, upstream string) string {
		return "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: ui, namespace: shop}, " +
			"data: {ui.conf: 'location / { proxy_pass http://" + upstream + "; }'}}\n" +
			strings.Replace(meshtest.Workload{Name: "shop/ui"}.String(), "containers: [{name: app, image: app",
				"volumes: [{name: ui, configMap: {name: ui}}], containers: [{name: app, image: '"+image+"'", 1)
	}
	m.lint(ui("nginx:1.27", "web"), "MA1043")
	m.lint(ui("nginx:1.27", "web"), "", "--set-env", "PILOT_HTTP10=true")
	m.lint(ui("nginx:1.30", "web"), "")
	m.lint(ui("nginx:1.27", "localhost:8080"), "")
	m.lint(ui("nginx:1.27", "api:8080")+strings.Replace(m.app("shop/api", ""), "name: http", "name: main", 1), "")
}

func TestOutageUncapturedPorts(t *testing.T) {
	m := newOutageMesh(t)
	const prefix = "traffic.sidecar.istio.io/"
	server := m.app("shop/prometheus", prefix+"includeInboundPorts: '', "+prefix+"includeOutboundIPRanges: ''")
	m.lint(server, "warning[MA1009]")
	m.lint(server+meshtest.Object("DestinationRule", "shop/plain", "host: prometheus", "trafficPolicy: {tls: {mode: DISABLE}}"), "")
	omitted := m.app("shop/api", prefix+"includeInboundPorts: '9000'")
	m.lint(omitted, "error[MA1009]")
	m.lint(omitted, "includeInboundPorts")
	m.lint(strings.Replace(omitted, "name: http", "name: http-admin", 1), "warning[MA1009]")
	m.lint(strings.Replace(omitted, "ports: [{name: http", "type: LoadBalancer, ports: [{name: http", 1), "")
	m.lint(strings.Replace(omitted, "9000", "8080", 1), "")
	m.lint(m.app("shop/db", prefix+"excludeInboundPorts: '8080', "+prefix+"excludeOutboundPorts: '8080'"), "")
}

func TestOutageResourceQuota(t *testing.T) {
	m := newOutageMesh(t)
	for _, c := range []struct{ quota, annotation, defaults, want string }{
		{"limits.memory", "CPU", "", "requires limits.memory"},
		{"memory", "CPULimit", "", "requires requests.memory"},
		{"limits.cpu", "CPU", "defaultRequest: {cpu: 1}", "requires limits.cpu"},
		{"requests.cpu", "CPULimit", "", ""},
		{"requests.memory", "CPU", "min: {memory: 1Mi}", ""},
		{"limits.memory", "CPU", "default: {memory: 1Gi}", ""},
		{"pods", "CPU", "", ""},
	} {
		m.lint(m.app("shop/api", "sidecar.istio.io/proxy"+c.annotation+": 200m")+
			m.object("v1", "ResourceQuota", "shop/total", "hard: {"+c.quota+": 16G}")+
			m.object("v1", "LimitRange", "shop/each", "limits: [{type: Container, "+c.defaults+"}]"), c.want)
	}
}

func TestOutageFlaggerPrimaryAsClient(t *testing.T) {
	m := newOutageMesh(t)
	canary := m.object("flagger.app/v1beta1", "Canary", "shop/web", "targetRef: {apiVersion: apps/v1, kind: Deployment, name: web}",
		"service: {port: 80, targetPort: 8080}")
	allow := func(label string) string {
		return m.app("shop/db", "") + meshtest.Object("NetworkPolicy", "shop/db", "podSelector: {matchLabels: {app: db}}",
			"ingress: [{from: [{podSelector: {matchLabels: {"+label+"}}}]}]")
	}
	m.diff(allow("app: web"), allow("app: web")+canary, 1, "db.shop")
	m.diff(allow("app: web-primary")+canary, allow("app: web-primary"), 1, "db.shop")
	m.diff(allow("version: v1"), allow("version: v1")+canary, 0, "")
}

func TestOutageNativeSidecarPort(t *testing.T) {
	m := newOutageMesh(t)
	file := m.file(strings.NewReplacer("port: 8080", "port: 8080, targetPort: front", "containers:",
		"initContainers: [{name: front, image: front, restartPolicy: Always, ports: [{name: front, containerPort: 81}]}], containers:",
	).Replace(m.app("shop/api", "")))
	for version, cluster := range map[string]string{"1.28.4": "InboundPassthroughCluster", "1.28.10": "inbound|81||"} {
		m.expect(0, cluster, "explain", "shop/web", "http://api:8080", "-f", file, "--istio-version", version)
	}
}

func TestOutageEastWestGatewayWithoutAddress(t *testing.T) {
	m := newOutageMesh(t)
	const label = "topology.istio.io/network: "
	east := meshtest.Namespace("istio-system", label+"east")
	west := func(serviceType string) string {
		return "--remote=west=" + writeMesh(t, []string{meshtest.Namespace("istio-system", label+"west") + meshtest.Namespaces("shop", "edge") +
			m.app("shop/cart", "") + meshtest.GatewayWorkload("edge/cross") + meshtest.Labeled(meshtest.Object("Service", "edge/cross",
			"type: "+serviceType, "selector: {app: cross}", "ports: [{name: tls, port: 15443}]"), label+"west")})
	}
	m.lint(east, "network west has no usable east-west gateway", west("ClusterIP"))
	m.explain("shop/web http://cart:8080 "+west("NodePort"), east, 1, "its Service has no external address")
	if _, out, _ := run(t, "lint", "-f", m.file(east), west("LoadBalancer")); strings.Contains(out, "MA1062") {
		t.Errorf("a load balancer gets an address:\n%s", out)
	}
}

func TestOutageClusterLocalServiceEntry(t *testing.T) {
	m := newOutageMesh(t)
	local := meshtest.MeshConfig(`serviceSettings: [{hosts: ["*.org"], settings: {clusterLocal: true}}]`) + meshtest.Object("ServiceEntry",
		"shop/api", "hosts: [api.example.org]", "resolution: DNS_ROUND_ROBIN", "ports: [{name: http, number: 80, protocol: HTTP}]")
	m.explain("shop/web http://api.example.org --istio-version=1.25.1", local, 1, "serviceSettings")
	m.lint(local, "clusterLocal applies to api.example.org", "--istio-version=1.25.1")
	m.lint(local, "")
}

func TestOutageIgnoredRoutes(t *testing.T) {
	m := newOutageMesh(t)
	route := func(name, path string) string {
		return meshtest.Object("HTTPRoute", name, "parentRefs: [{group: '', kind: Service, name: cart}]",
			"rules: [{matches: [{path: {"+path+"}}], backendRefs: [{name: cart, port: 8080}]}]")
	}
	routes := route("shop/items", "type: RegularExpression, value: /api/items/.+") + route("shop/api", "value: /api")
	m.explain("shop/web http://cart:8080/api/items/1", routes, 0, "HTTPRoute shop/api takes precedence")

	ingress := meshtest.Annotated(m.object("networking.k8s.io/v1", "Ingress", "shop/solver", "rules: [{host: shop.example.com, http: {paths: "+
		"[{path: /token, pathType: Exact, backend: {service: {name: web, port: {number: 80}}}}]}}]"), "kubernetes.io/ingress.class: istio")
	m.explain("edge/ingress http://shop.example.com/token", ingress, 0, "ingressSelector")
}

func TestOutageEmptyCABundle(t *testing.T) {
	m := newOutageMesh(t)
	bundle := m.object("gateway.networking.k8s.io/v1", "BackendTLSPolicy", "edge/api", "targetRefs: [{group: '', kind: Service, name: api}]",
		"validation: {hostname: api.example.com, caCertificateRefs: [{group: '', kind: ConfigMap, name: ca}]}") +
		strings.Replace(m.app("edge/api", ""), "name: http", "name: https", 1) +
		meshtest.Object("VirtualService", "edge/api", "hosts: [api.example.com]", "gateways: [web]",
			"http: [{route: [{destination: {host: api}}]}]") +
		"---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: ca, namespace: edge, annotations: {%s}}}"
	m.explain("edge/ingress http://api.example.com", fmt.Sprintf(bundle, ""), 1, "ca.crt")
	m.explain("edge/ingress http://api.example.com", fmt.Sprintf(bundle, "service.beta.openshift.io/inject-cabundle: 'true'"), 0, "")
}

func TestOutageLineBreakInRoute(t *testing.T) {
	m := newOutageMesh(t)
	const toCart = "route: [{destination: {host: cart}}]"
	for _, action := range []string{
		`rewrite: {uri: "/v2\n"}, ` + toCart, `redirect: {uri: "/v2\n"}`, `rewrite: {uriRegexRewrite: {match: a, rewrite: "b\n"}}, ` + toCart,
	} {
		vs := meshtest.Object("VirtualService", "shop/cart", "hosts: [cart]", "http: [{match: [{uri: {exact: /a}}], "+action+"}, {"+toCart+"}]")
		m.explain("shop/web http://cart:8080/other", vs, 1, "spec.http[0]: a ")
		m.explain("shop/web http://cart:8080/other", strings.ReplaceAll(vs, `\n`, ""), 0, "")
	}
}

func TestOutageCORSOrigin(t *testing.T) {
	m := newOutageMesh(t)
	allow := func(origins string) string {
		return meshtest.Object("VirtualService", "shop/api", "hosts: [api.example.com]", "gateways: [edge/web]",
			"http: [{route: [{destination: {host: cart}}], corsPolicy: {allowOrigins: ["+origins+"]}}]")
	}
	const valid = "{exact: 'https://www.example.com'}"
	for _, origin := range []string{"{prefix: www.example.com}", "{exact: 'https://www.example.com/'}", "{exact: 'https://*.example.com'}"} {
		m.lint(allow(origin), "never matches")
		m.lint(allow(origin+", "+valid), "")
		m.diff(allow(origin), allow(valid), 0, "")
		m.explain("edge/ingress http://api.example.com -H Origin:https://www.example.com", allow(origin), 0, "allowOrigins")
	}
	m.lint(allow("{prefix: 'https:'}, {exact: 'null'}, {exact: 'http://localhost:3000'}"), "")
	m.diff(allow(`{regex: '.*example\.org'}`), allow(valid), 3, "no longer allows origin")
}

func TestOutageClientAddressBehindGateway(t *testing.T) {
	m := newOutageMesh(t)
	policy := func(field string) string {
		return meshtest.Object("AuthorizationPolicy", "shop/office", "rules: [{from: [{source: {"+field+": [203.0.113.7/32]}}]}]")
	}
	const request = "edge/ingress http://shop.example.com --client 203.0.113.7"
	m.explain(request, policy("ipBlocks"), 1, "apply the policy to the gateway")
	m.shared = strings.NewReplacer("istio-injection: enabled", meshtest.Ambient,
		"REVISION, value: default", "PILOT_ENABLE_AMBIENT, value: 'true'").Replace(m.shared)
	m.explain(request, policy("remoteIpBlocks"), 1, "apply the policy to the gateway")
	m.lint(policy("remoteIpBlocks"), "apply the policy to the ingress gateway")
}

func TestOutageMistypedHost(t *testing.T) {
	m := newOutageMesh(t)
	for _, host := range []string{"web.shp", "web.shop.cluster.local", "web.shop.svc.cluster.locl"} {
		m.explain("shop/cart http://"+host, "", 1, "Did you mean web.shop.svc.cluster.local?")
	}
	const running = "---\n{apiVersion: v1, kind: Pod, metadata: {name: a, namespace: edge}, spec: {containers: [{name: a, image: a}]}, " +
		"status: {podIP: 10.0.0.9}}"
	m.explain("shop/cart http://web.backend", running, 3, "Service backend/web does not exist")
	m.explain("shop/cart http://web.com", running, 0, "passes the request through")
}
