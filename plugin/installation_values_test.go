package plugin_test

import (
	"os"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// newUninstalledMesh returns the outage mesh without its istiod.
func newUninstalledMesh(t *testing.T) outageMesh {
	m := newOutageMesh(t)
	_, m.shared, _ = strings.Cut(m.shared, "---\n")
	return m
}

func (m outageMesh) installation(profile, values string) string {
	return m.object("install.istio.io/v1alpha1", "IstioOperator", "istio-system/istio", "profile: "+profile, "tag: 1.31.0",
		"values: {"+values+"}")
}

func TestInjectorValues(t *testing.T) {
	m := newUninstalledMesh(t)
	with := func(values string) string { return m.installation("minimal", values) }
	proxy := func(values string) string { return "global: {proxy: {" + values + "}}" }
	template := func(entry string) string { return "sidecarInjectorWebhook: {templates: {" + entry + "}}" }
	lowLimit, oldImage := proxy("resources: {limits: {memory: 120Mi}}"), proxy("image: 'example.com/proxyv2:1.20.0'")
	for values, status := range map[string]int{
		lowLimit:                                 noVerdict,
		proxy("resources: {limits: {cpu: 50m}}"): noVerdict,
		proxy("resources: {limits: {cpu: 50m}, requests: null}"): passes,
		oldImage: noVerdict,
		proxy("image: 'example.com/proxyv2:1.30.0'"):                 noVerdict,
		proxy("image: 'example.com/own-proxy:v1.0.3'"):               passes,
		"pilot: {tag: 1.31.0}, global: {tag: 1.20.0}":                noVerdict,
		proxy("image: 'example.com/proxyv2:1.31.2-distroless'"):      passes,
		template("sidecar: 'spec: {}'"):                              noVerdict,
		template("spire: 'spec: {}'"):                                passes,
		proxy("excludeIPRanges: 192.0.2.1"):                          noVerdict,
		proxy("excludeIPRanges: 192.0.2.1/32, includeIPRanges: '*'"): passes,
	} {
		m.diff(with(""), with(values), status, "")
	}
	m.diff(with(oldImage), with(""), passes, "")
	m.diff(with(oldImage), with(oldImage)+m.app("shop/other", ""), passes, "")
	m.diff(with(template("spire: a")), with(template("spire: b")), noVerdict, "templates.spire")
	m.diff(m.installation("demo", ""), m.installation("demo", lowLimit), passes, "")

	pinned := with(proxy("image: 'example.com/proxyv2:1.30.2'"))
	withIstiod := func(installation, tag string) string {
		return strings.Replace(installation, "tag: 1.31.0", "tag: "+tag, 1)
	}
	m.diff(withIstiod(pinned, "1.30.2"), pinned, passes, "")
	m.diff(pinned, strings.Replace(pinned, "1.30.2", "1.31.0", 1), passes, "")
	m.diff(pinned, withIstiod(pinned, "1.32.0"), noVerdict, "proxy of Istio 1.30")

	// A snapshot does not show the earlier value.
	for _, unchanged := range []string{pinned, with(template("sidecar: 'spec: {}'"))} {
		saved, manifests := t.TempDir()+"/mesh.snap", m.file(unchanged)
		m.expect(passes, "", "snapshot", "-f", manifests, "-o", saved)
		m.expect(passes, "No difference", "diff", "--base", saved, "-f", manifests, "--fail-on", "lost")
	}
}

func TestDefaultRevisionOfGateways(t *testing.T) {
	m := newUninstalledMesh(t)
	m.shared = m.object("source.toolkit.fluxcd.io/v1", "HelmRepository", "istio-system/istio", "url: https://charts.example.com/istio")
	release := func(chart, values string) string {
		return m.object("helm.toolkit.fluxcd.io/v2", "HelmRelease", "istio-system/"+chart, "values: {"+values+"}",
			"chart: {spec: {chart: "+chart+", version: 1.31.0, sourceRef: {kind: HelmRepository, name: istio}}}")
	}
	m.shared += release("istiod", "revision: blue") + meshtest.Namespace("shop", "istio.io/rev: blue") + m.app("shop/web", "") +
		meshtest.Namespace("edge")
	gateway := func(namespace string) string {
		return m.object("gateway.networking.k8s.io/v1", "Gateway", namespace+"/public", "gatewayClassName: istio",
			"listeners: [{name: http, port: 80, protocol: HTTP}]")
	}
	blue, green := release("base", "defaultRevision: blue"), release("base", "defaultRevision: green")
	m.diff(blue+gateway("edge"), green+gateway("edge"), noVerdict, "defaultRevision")
	m.diff(green+gateway("edge"), blue+gateway("edge"), passes, "")
	m.diff(blue+gateway("shop"), green+gateway("shop"), passes, "")
	m.diff(blue, blue+gateway("edge"), passes, "")

	m.shared = meshtest.Namespace("edge") + gateway("edge")
	operator := func(name string) string { return m.installation("minimal", "revision: blue, defaultRevision: "+name) }
	m.diff(operator("blue"), operator("green"), noVerdict, "defaultRevision")
}

func TestMeshWideCaptureSettings(t *testing.T) {
	m := newUninstalledMesh(t)
	with := func(values string) string { return m.installation("minimal", "global: {proxy: {"+values+"}}") }
	strict := meshtest.Object("PeerAuthentication", "shop/default", "mtls: {mode: STRICT}")
	for values, status := range map[string]int{
		"excludeOutboundPorts: 8080":                                         breaks,
		"excludeIPRanges: 0.0.0.0/0":                                         breaks,
		"excludeIPRanges: 10.0.0.0/8":                                        noVerdict,
		"includeIPRanges: 172.20.0.0/16":                                     noVerdict,
		"includeIPRanges: ''":                                                breaks,
		"excludeInboundPorts: '8080'":                                        breaks,
		"includeInboundPorts: '9090'":                                        breaks,
		"includeIPRanges: 192.0.2.0/24, includeOutboundPorts: '80,8080,443'": passes,
		"excludeOutboundPorts: '5432'":                                       passes,
	} {
		m.diff(with("")+strict, with(values)+strict, status, "")
		m.diff(with(values)+strict, with("")+strict, passes, "")
	}
	// The addresses of manifests are synthesized, so a standing range says nothing about them.
	client := withContainer(meshtest.Workload{Name: "shop/client"}.String(), "env: [{name: CART, value: 'http://cart.shop:8080'}]")
	included, private := with("includeIPRanges: 172.20.0.0/16"), with("excludeIPRanges: 10.0.0.0/8")
	m.diff(included, included+strict, passes, "")
	m.diff(private, private+strict, noVerdict, "might make requests to Services bypass")
	for _, ranges := range []string{included, private} {
		m.expect(passes, "", "diff", m.file(ranges+strict), m.file(ranges+strict+client), "--fail-on", "lost,unreachable")
		m.explain("shop/client http://cart.shop:8080", ranges+strict+client, passes, "mutual TLS")
	}
	declared := strings.Replace(m.app("shop/pay", ""), "spec: {selector: {app: pay}", "spec: {clusterIP: 10.96.0.9, selector: {app: pay}", 1)
	m.diff(included+declared, included+declared+strict, breaks, "pay.shop")

	excluded := with("excludeOutboundPorts: '8080'")
	m.diff(excluded, excluded+strict, breaks, "global.proxy values exclude this traffic")
	own := m.app("shop/own", "traffic.sidecar.istio.io/excludeOutboundPorts: ''")
	m.explain("shop/own http://cart.shop:8080", excluded+own+strict, passes, "mutual TLS")

	rendered := newOutageMesh(t)
	injector := `---
{apiVersion: v1, kind: ConfigMap, metadata: {name: istio-sidecar-injector, namespace: istio-system},
 data: {values: '{"global": {"proxy": {"excludeOutboundPorts": "8080"}}}'}}
`
	rendered.diff(injector, injector+strict, breaks, "cart.shop")

	// A cluster does not show the injector's values.
	rendered.shared = strings.Replace(rendered.shared, "{name: istiod,", "{name: istiod, creationTimestamp: '2026-01-01T00:00:00Z',", 1)
	cluster := t.TempDir() + "/cluster.snap"
	m.expect(passes, "", "snapshot", "-f", rendered.file(""), "-o", cluster)
	m.expect(noVerdict, "does not show its exclusions", "diff", "--base", cluster, "-f", m.file(excluded), "--fail-on", "lost")
}

func TestZtunnelWithoutArguments(t *testing.T) {
	m := newUninstalledMesh(t)
	m.shared = strings.Replace(m.installation("ambient", ""), "values: {}", "components: {ztunnel: {enabled: false}}", 1) +
		meshtest.Namespace("shop", "istio.io/dataplane-mode: ambient") + m.app("shop/web", "") + m.app("shop/cart", "")
	ztunnel := func(cluster string) string {
		return m.object("apps/v1", "DaemonSet", "istio-system/ztunnel", "selector: {matchLabels: {app: ztunnel}}",
			"template: {metadata: {labels: {app: ztunnel}}, spec: {serviceAccountName: ztunnel, containers: [{name: istio-proxy, "+
				"image: 'istio/ztunnel:1.31.0', env: [{name: ISTIO_META_CLUSTER_ID, value: "+cluster+"}]}]}}")
	}
	m.diff(ztunnel("Kubernetes"), ztunnel("west"), breaks, "")
	m.diff(ztunnel("west"), ztunnel("Kubernetes"), passes, "")
	fips := strings.NewReplacer("istio/ztunnel:", "istio/ztunnel-fips:").Replace
	m.diff(fips(ztunnel("Kubernetes")), fips(ztunnel("west")), breaks, "")

	policy := meshtest.Object("AuthorizationPolicy", "shop/lock", "action: DENY", "rules: [{from: [{source: {namespaces: [a]}}]}]")
	dump := t.TempDir() + "/dump.json"
	text := `{"workloads": [], "policies": [{"namespace": "shop", "name": "lock", "action": "Allow"}]}`
	if err := os.WriteFile(dump, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	m.expect(breaks, "action: DENY predicted, ALLOW actual", "verify", "-n", "istio-system", "--config-dump", dump, "--all",
		"-f", m.file(ztunnel("Kubernetes")+policy))
}

// Format 18 lacks filtered scrapes, mesh-wide exclusions and the role of a ztunnel without arguments.
func TestFormat18EqualsItsManifests(t *testing.T) {
	const saved = compatDir + "be0c01d6/unrecorded"
	newOutageMesh(t).omits(" changed", "diff", "--base", saved+".snap", "--head", saved+".yaml", "--all")
	newOutageMesh(t).omits(" added", "diff", "--base", saved+".snap", "--head", saved+".yaml", "--all")
	newOutageMesh(t).expect(passes, "No difference", "diff", "--base", saved+".snap", "--head", saved+".yaml", "--fail-on", "any")
}

func TestMoveToAmbientWithPlainRoute(t *testing.T) {
	m := newUninstalledMesh(t)
	m.shared = m.installation("ambient", "") + m.app("shop/web", "") + m.app("shop/cart", "")
	sidecars, ambient := meshtest.Namespaces("shop"), meshtest.Namespace("shop", "istio.io/dataplane-mode: ambient")
	for fields, status := range map[string]int{"": passes, "timeout: 3s, ": breaks} {
		route := meshtest.Object("VirtualService", "shop/cart", "hosts: [cart]", "http: [{"+fields+"route: [{destination: {host: cart}}]}]")
		m.expect(status, "", "diff", m.file(sidecars+route), m.file(ambient+route), "--fail-on", "lost,unreachable")
	}
}
