package cause_test

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestNotInjected(t *testing.T) {
	labeled := func(label string) string {
		return shopWith(cartPods, meshtest.Workload{Name: "shop/cart", Labels: label}.String())
	}
	checkCauses(t, func(f fixture) []result.Cause { return f.NotInjected(f.mesh.Views[0], f.proxy("cart").Pod) }, []row{
		{"injected", shop, ""},
		{"pod opts out", labeled(meshtest.NoSidecar), "Deployment cart: sidecar.istio.io/inject"},
		{"pod opts out of ambient mode", labeled(meshtest.NotAmbient), "Deployment cart: dataplane-mode=none"},
		{"namespace opts out", shopWith("enabled", "disabled"), "Namespace shop metadata.labels: not enabled"},
		{"revision", shopWith("istio-injection: enabled", "istio.io/rev: old"), "Namespace shop metadata.labels: revision old"},
	})
}

func TestRegistryOnly(t *testing.T) {
	const mode = "outboundTrafficPolicy: {mode: REGISTRY_ONLY}"
	checkCauses(t, func(f fixture) []result.Cause { return []result.Cause{f.RegistryOnly(f.proxy("web"))} }, []row{
		{"mesh", shop + meshtest.MeshConfig(mode), "ConfigMap istio outboundTrafficPolicy.mode: policy is REGISTRY_ONLY"},
		{"Sidecar", shop + meshtest.MeshConfig(mode) + object("Sidecar", "front/own", mode), "Sidecar own spec.outboundTrafficPolicy.mode"},
	})
}

// patched returns a mesh whose gateway has a harmless patch, followed by the specified one.
func patched(applyTo, operation, value string) string {
	return shop + gateway + object("EnvoyFilter", "edge/f", "configPatches: [{applyTo: CLUSTER, patch: {operation: MERGE, "+
		"value: {connect_timeout: 1s}}}, {applyTo: "+applyTo+", patch: {operation: "+operation+", value: {"+value+"}}}]")
}

const secondPatch = "EnvoyFilter f spec.configPatches[1]"

func TestFilterSources(t *testing.T) {
	const topology = "gatewayTopology: {proxyProtocol: {}}"
	checkCauses(t, func(f fixture) []result.Cause { return f.ProxyProtocolSources(f.proxy("ingress")) }, []row{
		{"no PROXY protocol", shop, ""},
		{"patch", patched("LISTENER_FILTER", "INSERT_FIRST", "name: envoy.filters.listener.proxy_protocol"), secondPatch},
		{"mesh", shop + meshtest.MeshConfig("defaultConfig: {"+topology+"}"), "ConfigMap istio defaultConfig.gatewayTopology.proxyProtocol"},
		{"annotation", shopWith("templates: gateway", "templates: gateway, proxy.istio.io/config: '"+topology+"'"),
			"Deployment ingress annotations[proxy.istio.io/config].gatewayTopology.proxyProtocol"},
	})
	checkCauses(t, func(f fixture) []result.Cause {
		return append(cause.AddedCluster(f.proxy("ingress"), v1Cluster), f.AuthorizerSource(f.proxy("ingress"), v1Cluster))
	}, []row{
		{"other cluster", patched("CLUSTER", "ADD", "name: other"), "extensionProviders"},
		{"added cluster", patched("CLUSTER", "ADD", "name: "+v1Cluster), secondPatch + "; " + secondPatch + ".patch.value"},
	})
}

// The invalid values are among those that internal/trace/envoycheck rejects.
func TestRejected(t *testing.T) {
	route := object("VirtualService", "edge/shop", "hosts: [shop.example], gateways: [public]",
		"http: [{headers: {request: {set: {a: '%UNKNOWN%'}}}, route: [{destination: {host: "+cartHost+"}}]}]")
	jwt := object("RequestAuthentication", "edge/jwt", `jwtRules: [{issuer: a, jwks: '{"keys": []}'}]`)
	https := func(name, hosts string) string {
		return object("Gateway", name, "selector: {app: ingress}",
			"servers: [{hosts: ["+hosts+"], port: {name: tls, number: 80, protocol: HTTPS}, tls: {mode: SIMPLE, credentialName: a}}]")
	}
	checkCauses(t, func(f fixture) []result.Cause {
		ingress := f.proxy("ingress")
		if rejections := f.ways.Network().Rejections(f.ways.Client(ingress)); len(rejections) > 0 {
			return f.Rejected(ingress, rejections[0])
		}
		return nil
	}, []row{
		{"valid", patched("CLUSTER", "MERGE", "dns_refresh_rate: 1s"), ""},
		{"duration", patched("CLUSTER", "MERGE", "dns_refresh_rate: 0.0001s"), secondPatch},
		{"listener address", patched("LISTENER", "ADD",
			"name: extra, address: {socket_address: {address: 0.0.0.0, port_value: 80}}, filter_chains: [{}]"), secondPatch},
		{"header format", shop + gateway + route, "VirtualService shop spec.http[0]"},
		{"log format", shop + gateway + meshtest.MeshConfig(`accessLogFile: /dev/stdout, accessLogFormat: "%UNKNOWN%"`),
			"ConfigMap istio accessLogFormat"},
		{"JWKS", shop + gateway + jwt, "RequestAuthentication jwt spec.jwtRules[0].jwks"},
		{"server name", shop + https("edge/a", "shop/a.example") + https("edge/b", "front/a.example"),
			"Gateway a spec.servers[0]; Gateway b spec.servers[0]"},
	})
}
