//go:build linux

package scenario

const (
	luaFilter   = "type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua"
	invalidLua  = "typed_config: {'@type': " + luaFilter + ", default_source_code: {inline_string: 'function ('}}"
	rbacFilter  = "type.googleapis.com/envoy.extensions.filters.network.rbac.v3.RBAC"
	insertFirst = "patch: {operation: INSERT_FIRST, value: {"
)

// rejectedResource may add a patch that Envoy rejects. The patches differ in what else the proxy lacks afterward.
func (g *generator) rejectedResource() {
	if !g.chance(40) {
		return
	}
	app, context, port := g.pick("outer", "inner", "web", "cart"), "GATEWAY", g.pick("8000", "8443")
	if sidecar := map[string]string{"web": "SIDECAR_OUTBOUND", "cart": "SIDECAR_INBOUND"}[app]; sidecar != "" {
		context, port = sidecar, "8080"
	}
	listener := "match: {context: " + context + ", listener: {portNumber: " + port + "}}, "
	const cluster = "{applyTo: CLUSTER, match: {cluster: {service: stock.shop.svc.cluster.local}}, patch: {operation: MERGE, value: {"
	discovered := func(applyTo, typeURL string) string {
		return "{applyTo: " + applyTo + ", " + listener + insertFirst + "name: late, config_discovery: {config_source: {ads: {}}, type_urls: [" +
			typeURL + "]}}}}, {applyTo: EXTENSION_CONFIG, patch: {operation: ADD, value: {name: late, " + invalidLua + "}}}"
	}
	g.add("EnvoyFilter", "rejected", "workloadSelector: {labels: {app: "+app+"}}", "configPatches: ["+g.pick(
		"{applyTo: HTTP_FILTER, "+listener+insertFirst+"name: lua, "+invalidLua+"}}}",
		discovered("HTTP_FILTER", luaFilter),
		discovered("NETWORK_FILTER", rbacFilter),
		cluster+"transport_socket_matches: [{name: lua, transport_socket: {name: lua, "+invalidLua+"}}]}}}", // fails to load
		cluster+"outlier_detection: {max_ejection_percent: 200}}}}",                                         // fails to decode
	)+"]")
}
