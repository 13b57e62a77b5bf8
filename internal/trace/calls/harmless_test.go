package calls

import "testing"

func TestHarmlessFilters(t *testing.T) {
	lua := func(code string) string { return `lua.v3.Lua, inline_code: "` + code + `"` }
	onRequest := func(body string) string { return lua("function envoy_on_request(h) " + body + " end") }
	const (
		mutation = "header_mutation.v3.HeaderMutation, mutations: "
		enforced = "local_ratelimit.v3.LocalRateLimit, filter_enabled: {default_value: {numerator: 1}}, " +
			"filter_enforced: {default_value: {numerator: 1}}, "
	)
	for want, configs := range map[bool][]string{
		true: {
			onRequest("local id = h:headers():get('id') if id ~= nil then h:logInfo('id ' .. string.lower(id)) end"),
			lua("function envoy_on_response(h) h:headers():remove('x-envoy-upstream-service-time') end"),
			mutation + "{response_mutations: [{remove: server}]}", enforced + "token_bucket: {max_tokens: 5}", "ratelimit.v3.RateLimit",
		},
		false: {
			onRequest("if h then else h:respond(reply) end"), onRequest("h.respond(h, reply)"), onRequest("h:headers():replace(':path', '/')"),
			onRequest("h:headers():remove(name)"), onRequest("h:logInfo(h:body())"), onRequest("while true do end"),
			lua("local json = require('cjson')"), lua("function envoy_on_response(h) h:headers():replace(':status', '403') end"),
			"lua.v3.Lua, default_source_code: {filename: /script.lua}", mutation + "{request_mutations: [{remove: Authorization}]}",
			enforced + "token_bucket: {max_tokens: 0}", "ratelimit.v3.RateLimit, failure_mode_deny: true",
		},
	} {
		for _, config := range configs {
			filter := "\n- {name: f, typed_config: {'@type': type.googleapis.com/envoy.extensions.filters.http." + config + "}}"
			if got := filtered(t, filter, "").Follow(get("a", "/"))[0].Effects.Harmless; (len(got) == 1) != want {
				t.Errorf("%s: got %v, want harmless = %t", config, got, want)
			}
		}
	}
}
