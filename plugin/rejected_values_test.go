package plugin_test

import (
	"os"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestAccessLogFilterSyntax(t *testing.T) {
	m := newOutageMesh(t)
	filter := func(expression string) string {
		return meshtest.Object("Telemetry", "shop/logs", "accessLogging: [{providers: [{name: envoy}], filter: {expression: '"+expression+"'}}]")
	}
	m.diff("", filter("response.code >= "), noVerdict, "not a valid CEL expression")
	m.diff("", filter("has(1)"), noVerdict, "not a valid CEL expression")
	m.diff("", filter(`!has(response.code) || xds.cluster_name == "PassthroughCluster"`), passes, "")
}

func TestListenersWithOneName(t *testing.T) {
	m := newOutageMesh(t)
	patch := func(value string) string {
		return meshtest.Object("EnvoyFilter", "shop/listeners",
			"configPatches: [{applyTo: LISTENER, match: {context: SIDECAR_OUTBOUND}, patch: {operation: MERGE, value: {"+value+"}}}]")
	}
	m.diff("", patch("name: outbound"), breaks, "several listeners have the name outbound")
	m.diff(patch("name: outbound"), "", passes, "")
	m.diff("", patch("per_connection_buffer_limit_bytes: 65536"), passes, "")
}

func TestGatewayBackendWithoutResolution(t *testing.T) {
	m := newOutageMesh(t)
	route := func(resolution string) string {
		return m.file(meshtest.Object("ServiceEntry", "shop/api", "hosts: [api.pay.example]", "resolution: "+resolution,
			"ports: [{number: 80, name: http, protocol: HTTP}]") +
			meshtest.Object("VirtualService", "shop/api", "hosts: [api.example.com]", "gateways: [edge/web]",
				"http: [{route: [{destination: {host: api.pay.example}}]}]"))
	}
	m.expect(breaks, "503 UH", "diff", m.file(""), route("NONE"), "--fail-on", "unreachable")
	m.expect(passes, "", "diff", m.file(""), route("DNS"), "--fail-on", "unreachable")
	m.expect(passes, "", "diff", route("NONE"), route("DNS"), "--fail-on", "lost,unreachable")
}

func TestVerifyComparesRouteValues(t *testing.T) {
	m := newOutageMesh(t)
	const plain = "route: [{destination: {host: cart}}]"
	route := func(fields string) string {
		return m.file(meshtest.Object("VirtualService", "shop/cart", "hosts: [cart]", "http: [{"+fields+"}]"))
	}
	split := func(first, second string) string {
		return "route: [{destination: {host: cart}, weight: " + first + "}, {destination: {host: web}, weight: " + second + "}]"
	}
	for text, versions := range map[string][2]string{
		"5s predicted, 1s actual":       {plain + ", timeout: 1s", plain + ", timeout: 5s"},
		"retry policy of route 1":       {plain + ", retries: {attempts: 3}", plain + ", retries: {attempts: 4}"},
		"/b predicted, /a actual":       {plain + ", rewrite: {uri: /a}", plain + ", rewrite: {uri: /b}"},
		"b predicted, none actual":      {plain, plain + ", rewrite: {authority: b}"},
		"20:80 predicted, 90:10 actual": {split("90", "10"), split("20", "80")},
	} {
		_, config, _ := run(t, "scope", "shop/web", "-f", route(versions[0]), "-o", "envoy")
		dump := t.TempDir() + "/dump.json"
		if err := os.WriteFile(dump, []byte(config), 0o600); err != nil {
			t.Fatal(err)
		}
		m.expect(passes, "", "verify", "shop/web", "--config-dump", dump, "-f", route(versions[0]))
		m.expect(breaks, text, "verify", "shop/web", "--config-dump", dump, "-f", route(versions[1]))
	}
}
