package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// omits checks that the output of a command lacks a text, regardless of line breaks.
func (m outageMesh) omits(text string, args ...string) {
	m.Helper()
	_, stdout, stderr := run(m.T, args...)
	if stdout == "" || strings.Contains(strings.Join(strings.Fields(stdout), " "), text) {
		m.Errorf("want a report without %q:\n%s%s", text, stdout, stderr)
	}
}

func clientOf(name, url, annotations string) string {
	return strings.Replace(meshtest.Workload{Name: name, Annotations: annotations}.String(),
		"image: app", "image: app, env: [{name: URL, value: '"+url+"'}]", 1)
}

func TestHostReportNamesClientInNeed(t *testing.T) {
	m := newOutageMesh(t)
	m.shared += meshtest.Namespace("tools", "istio-injection: enabled")
	client := clientOf("tools/job", "http://cart.shop:8080", "")
	sidecar := meshtest.Object("Sidecar", "tools/default", "egress: [{hosts: [./*]}]")
	report := func(host, manifests string) []string {
		return []string{"scope", "--host", host, "-f", m.file(manifests)}
	}
	m.expect(passes, "1 workload needs the host, but does not receive it: tools/job", report("cart.shop", client+sidecar)...)
	m.omits("not receive it", report("cart.shop", client)...)
	m.omits("None of these", report("web.shop", clientOf("tools/job", "http://web.shop", "")+sidecar)...)
	m.expect(passes, "None of these", report("web.shop", client+sidecar)...)
	uncaptured := clientOf("tools/job", "http://cart.shop:8080", "traffic.sidecar.istio.io/excludeOutboundPorts: '8080'")
	m.omits("not receive it", report("cart.shop", uncaptured+sidecar)...)
}

func TestMissingServiceIsSentToNoProxy(t *testing.T) {
	m := newOutageMesh(t)
	route := meshtest.Object("VirtualService", "shop/web", "hosts: [web]", "http: [{route: [{destination: {host: gone}}]}]")
	m.expect(passes, "is sent to 0 of 3 proxies", "scope", "--host", "gone.shop.svc.cluster.local", "-f", m.file(route))
	m.expect(passes, "is sent to 1 of 3 proxies", "scope", "--host", "shop.example.com", "-f", m.file(route))
}

// The provider is set up as in Istio's MeshConfig reference for OpenTelemetry over HTTP.
func TestProviderIsNoTLSClient(t *testing.T) {
	m := newOutageMesh(t)
	provider := meshtest.MeshConfig("extensionProviders: [{name: vendor, opentelemetry: "+
		"{service: traces.example.org, port: 443, http: {path: /v1/traces, timeout: 10s}}}]") +
		m.object("telemetry.istio.io/v1", "Telemetry", "istio-system/tracing", "tracing: [{providers: [{name: vendor}]}]") +
		meshtest.Object("ServiceEntry", "istio-system/vendor", "hosts: [traces.example.org]", "resolution: DNS",
			"ports: [{name: https, number: 443, protocol: HTTPS}]")
	origination := meshtest.Object("DestinationRule", "istio-system/vendor", "host: traces.example.org",
		"trafficPolicy: {tls: {mode: SIMPLE}}")
	seen := t.TempDir() + "/seen.csv"
	write(t, seen, "namespace,workload,host\nshop,web,cart.shop\n")
	withTraffic := func(base, head string) []string {
		return []string{"diff", m.file(base), m.file(head), "--traffic", seen, "--fail-on", "lost"}
	}
	m.expect(passes, "", withTraffic("", provider+origination)...)
	m.omits("used by shop", "diff", m.file(""), m.file(provider+origination))
	client := clientOf("shop/meter", "https://traces.example.org/v1/metrics", "")
	m.expect(breaks, "used by shop/meter)", withTraffic(client, client+provider+origination)...)
	m.expect(breaks, "telemetry is lost", withTraffic(provider+origination, provider)...)
	m.expect(passes, "", withTraffic(provider, provider+origination)...)
}

func TestRuleSelectorHidesSubset(t *testing.T) {
	m := newOutageMesh(t)
	m.shared = strings.Replace(m.shared, "hosts: [shop.example.com]", "hosts: [www.example.com]", 1) +
		meshtest.Namespace("tools", "istio-injection: enabled") + meshtest.Workload{Name: "tools/job"}.String() +
		meshtest.Object("VirtualService", "shop/cart", "hosts: [cart]", "http: [{route: [{destination: {host: cart, subset: v1}}]}]")
	const subsets, host = "subsets: [{name: v1, labels: {version: v1}}]", "host: cart.shop.svc.cluster.local"
	selector := func(app string) string { return "workloadSelector: {matchLabels: {app: " + app + "}}" }
	working := meshtest.Object("DestinationRule", "shop/cart", host, subsets)
	ofServers := meshtest.Object("DestinationRule", "shop/cart", host, subsets, selector("cart"))
	for _, c := range []struct{ client, rules, fix string }{
		{"shop/web", ofServers, "workloadSelector: null"},
		{"tools/job", ofServers, "workloadSelector: null"},
		{"shop/web", ofServers + meshtest.Object("DestinationRule", "shop/all", host), "name: v1"},
		{"tools/job", working + meshtest.Object("DestinationRule", "tools/slow", host, selector("batch")), "cart-subsets"},
	} {
		file := m.file(c.rules)
		for _, text := range []string{"workloadSelector (app=", c.fix} {
			m.explain(c.client+" http://cart.shop:8080", c.rules, breaks, text)
			m.lint(c.rules, text)
		}
		m.expect(passes, "workloadSelector (app=", "scope", "--host", "cart.shop", "-f", file)
		m.omits("not exported", "lint", "-f", file)
		m.omits("no DestinationRule defines", "lint", "-f", file)
	}
	m.lint(working, "")
	m.omits("workloadSelector", "lint", "-f", m.file(strings.Replace(ofServers, "name: v1", "name: v2", 1)))
}

func TestEntrySelectorCapturesExternalHost(t *testing.T) {
	m := newOutageMesh(t)
	const request = "shop/job https://api.example.org/"
	m.shared += meshtest.Workload{Name: "shop/job", Ports: "{containerPort: 8080}"}.String() +
		meshtest.Workload{Name: "shop/cache", Ports: "{containerPort: 443}"}.String()
	entry := func(selector string) string {
		return meshtest.Object("ServiceEntry", "shop/api", "hosts: [api.example.org]", "resolution: DNS",
			"ports: [{name: https, number: 443, protocol: HTTPS}]", selector)
	}
	selecting := func(app string) string { return entry("workloadSelector: {labels: {app: " + app + "}}") }
	m.diff(entry(""), selecting("job"), breaks, "workloadSelector")
	m.diff(selecting("job"), entry(""), passes, "")
	m.diff(entry(""), selecting("cache"), passes, "")
	m.diff(entry(""), selecting("nothing"), breaks, "matches no workload")
	withoutPorts := clientOf("shop/feed", "https://api.example.org/", "")
	withPort := strings.Replace(withoutPorts, "ports: []", "ports: [{containerPort: 443}]", 1)
	m.diff(withoutPorts+entry(""), withoutPorts+selecting("feed"), noVerdict, "return to its own pods")
	m.diff(withoutPorts+selecting("feed"), withoutPorts+selecting("feed")+m.app("shop/other", ""), passes, "")
	m.diff(withPort+entry(""), withPort+selecting("feed"), passes, "return to its own pods")
	m.explain(request, selecting("job"), noVerdict, "returns to the client's own pods")
	m.explain("shop/web https://api.example.org/", selecting("job"), noVerdict, "selects the servers of api.example.org")
	m.omits("not its clients", append([]string{"explain", "-f", m.file(selecting("cache"))}, strings.Fields(request)...)...)
}

func TestExplainBlamesGatewayOfMostSpecificRoute(t *testing.T) {
	m := newOutageMesh(t)
	gateway := func(name string) string {
		return meshtest.Object("Gateway", "edge/"+name, "selector: {istio: ingress}", "servers: [{hosts: ["+name+".example.org], "+
			"port: {number: 443, name: "+name+", protocol: HTTPS}, tls: {mode: SIMPLE, credentialName: "+name+"}}]")
	}
	route := func(name, host, gateway string) string {
		return meshtest.Object("VirtualService", "shop/"+name, "hosts: ['"+host+"']", "gateways: ["+gateway+"]",
			"http: [{route: [{destination: {host: cart}}]}]")
	}
	const request = "edge/ingress https://pay.example.org/"
	const blamed = "no server for pay.example.org, only for b.example.org"
	gateways := gateway("a") + gateway("b")
	m.explain(request, gateways+route("all", "*", "edge/a")+route("pay", "pay.example.org", "edge/b"), breaks, blamed)
	m.explain(request, gateways+route("all", "*.example.org", "edge/b")+route("pay", "pay.example.org", "mesh"), breaks, blamed)
}
