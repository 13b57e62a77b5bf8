package shape

import (
	"fmt"
	"strings"
)

const luaType = "type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua"

// luaFilters adds the client's Lua scripts.
func (g *generator) luaFilters() {
	var patches []object
	add := func(applyTo, operation string, value object) {
		patches = append(patches, object{"applyTo": applyTo, "patch": object{"operation": operation, "value": value}})
	}
	source := object{"inline_string": luaScript(g.p["lualines"])}
	config := object{"@type": luaType, "default_source_code": source}
	for i := range g.p["lua"] {
		add("HTTP_FILTER", "INSERT_FIRST", object{"name": fmt.Sprint("lua-", i), "typed_config": config})
	}
	for i := range g.p["luaecds"] {
		name := fmt.Sprint("discovered-", i)
		discovery := object{"config_source": object{"ads": object{}}, "type_urls": []string{luaType}}
		add("EXTENSION_CONFIG", "ADD", object{"name": name, "typed_config": config})
		add("HTTP_FILTER", "INSERT_FIRST", object{"name": name, "config_discovery": discovery})
	}
	for i := range g.p["luaroutes"] {
		settings := object{fmt.Sprint("lua-", i): object{"@type": luaType + "PerRoute", "source_code": source}}
		add("HTTP_ROUTE", "MERGE", object{"typed_per_filter_config": settings})
	}
	if len(patches) > 0 {
		g.add("networking.istio.io/v1alpha3", "EnvoyFilter", "client", "lua", object{"spec": object{"configPatches": patches}})
	}
}

func luaScript(extraLines int) string {
	var script strings.Builder
	script.WriteString("function envoy_on_response(handle)\n  local headers = handle:headers()\n  headers:remove('x-powered-by')\n")
	for i := range extraLines {
		fmt.Fprintf(&script, "  if headers:get('x-old-%d') ~= nil then headers:replace('x-new-%[1]d', 'present') end\n", i)
	}
	return script.String() + "end\n"
}
