package coverage_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestPodFields(t *testing.T) {
	const aliases = ", hostAliases: [{ip: 192.0.2.1, hostnames: [db]}]"
	outside := meshtest.Namespace("batch") + meshtest.Workload{Name: "batch/job"}.String() + meshtest.Workload{Name: "batch/api"}.String() +
		object("Service", "batch/api", "selector: {app: api}, ports: [{port: 80}]")
	checkEdits(t, shop+outside, []edit{
		{"image", "image: app", "image: other", passes},
		{"in the mesh", "Name: cart", "Name: cart" + aliases, blocks("spec.template.spec.hostAliases")},
		{"outside the mesh", "Name: job", "Name: job" + aliases, passes},
		{"readiness behind a Service", "Name: api", "Name: api, readinessGates: [{conditionType: a}]", warns("readinessGates")},
		{"readiness without a Service", "Name: job", "Name: job, readinessGates: [{conditionType: a}]", passes},
		{"node-local Service", "selector: {app: cart}", "selector: {app: cart}, internalTrafficPolicy: Local", warns("Service shop/cart")},
	})
}

func TestTargetPort(t *testing.T) {
	const declared, old, moved = "ports: [{containerPort: 8080}]", "targetPort: 8080", "targetPort: 9090"
	withContainer := func(field string) string { return strings.Replace(shop, declared, field, 1) }
	checkEdits(t, shop, []edit{{"declared ports are traced", old, moved, passes}})
	checkEdits(t, withContainer("ports: []"), []edit{{"no probe", old, moved, blocks("from 8080 to 9090")}})
	checkEdits(t, withContainer("readinessProbe: {httpGet: {port: 8080}}"), []edit{{"leaves a probe", old, moved, blocks("shop/cart")}})
	checkEdits(t, withContainer("readinessProbe: {httpGet: {port: 9090}}"), []edit{{"joins a probe", old, moved, passes}})
}

func TestPodSecurity(t *testing.T) {
	const level = "pod-security.kubernetes.io/enforce: "
	checkEdits(t, shop, []edit{
		{"privileged", "enabled", "enabled, " + level + "privileged", passes},
		{"baseline", "enabled", "enabled, " + level + "baseline", blocks("CNI plugin")},
	})
	checkEdits(t, strings.Replace(shop, "enabled", "enabled, "+level+"baseline", 1), []edit{{"CNI in use", "baseline", "restricted", passes}})
}

func TestDNSProxy(t *testing.T) {
	proxied := shop + meshtest.MeshConfig(`defaultConfig: {proxyMetadata: {ISTIO_META_DNS_CAPTURE: "true"}}`)
	const entry = "hosts: [db.example], resolution: DNS, ports: [{name: tcp, number: 5432, protocol: TCP}]"
	checkEdits(t, proxied+object("ServiceEntry", "shop/db", entry), []edit{{"host in DNS", `"true"`, `"false"`, passes}})
	checkEdits(t, proxied+object("ServiceEntry", "shop/db", entry, "endpoints: [{address: 192.0.2.1}]"), []edit{
		{"host with endpoints", `"true"`, `"false"`, blocks("db.example")},
		{"unrelated edit", "5432", "5433", passes},
	})
}

func TestExtensions(t *testing.T) {
	plugin := manifest("extensions.istio.io/v1alpha1", "WasmPlugin", "namespace: shop, name: auth",
		"spec: {url: 'file:///auth.wasm', pluginConfig: {mode: log}}")
	checkEdits(t, shop+plugin, []edit{{"plugin configuration", "mode: log", "mode: deny", blocks("reconfigures a filter")}})
	narrow := object("Sidecar", "shop/default", "egress: [{hosts: [./*]}]")
	tracing := manifest("telemetry.istio.io/v1", "Telemetry", "namespace: shop, name: tracing",
		"spec: {tracing: [{providers: [{name: otel}]}]}")
	checkEdits(t, shop, []edit{{"Sidecar without a provider", "", narrow, passes}})
	checkEdits(t, shop+tracing, []edit{
		{"Sidecar that might hide a provider", "", narrow, blocks("provider otel")},
		{"Sidecar that imports everything", "", object("Sidecar", "shop/default", "egress: [{hosts: ['*/*']}]"), passes},
	})
}

func TestClientTLS(t *testing.T) {
	checkEdits(t, shop+object("DestinationRule", "shop/cart", "host: cart, trafficPolicy: {tls: {mode: SIMPLE, sni: a.example}}"), []edit{
		{"SNI", "a.example", "b.example", warns("tls.sni changed")},
		{"no verification", "SIMPLE", "SIMPLE, insecureSkipVerify: true", warns("no longer verify")},
		{"load balancing", "tls:", "loadBalancer: {simple: RANDOM}, tls:", passes},
	})
}
