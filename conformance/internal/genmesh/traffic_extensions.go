package genmesh

import "fmt"

// trafficExtensions adds Lua scripts and Wasm modules, beside a WasmPlugin.
func (g *gen) trafficExtensions() {
	for i := range 4 {
		spec := g.trafficExtension()
		ns := g.selectSome(spec, 25)
		g.istio("extensions", "TrafficExtension", ns, fmt.Sprintf("extension-%d", i), spec)
	}
	g.istio("extensions", "WasmPlugin", system, "beside", M{"url": "oci://registry.example/filter:1", "phase": "AUTHZ", "priority": 5})
}

func (g *gen) trafficExtension() M {
	spec := M{"phase": pick(g, "UNSPECIFIED", "AUTHN", "AUTHZ", "STATS")}
	if g.chance(50) {
		spec["lua"] = M{"inlineCode": `function envoy_on_request(handle) handle:headers():add("x-seen", "1") end`}
	} else {
		spec["wasm"] = M{
			"url": pick(g, "oci://registry.example/filter:2", "file:///etc/filter.wasm"), "type": pick(g, "HTTP", "NETWORK"),
			"pluginConfig": M{"a": "b"}, "failStrategy": pick(g, "FAIL_OPEN", "FAIL_CLOSE"),
		}
	}
	if g.chance(40) {
		spec["priority"] = g.r.Intn(10)
	}
	if g.chance(40) {
		spec["match"] = L{pick(g, M{"mode": "CLIENT"}, M{"mode": "SERVER"}, M{"ports": L{M{"number": 8080}}})}
	}
	return spec
}
