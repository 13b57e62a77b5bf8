package envoycheck

import (
	"strings"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"sigs.k8s.io/yaml"
)

// The expected results in this file were observed with "envoy --mode validate".

func decoded[M proto.Message](t testing.TB, text string, m M) M {
	t.Helper()
	encoded, err := yaml.YAMLToJSON([]byte(text))
	if err == nil {
		err = protojson.Unmarshal(encoded, m)
	}
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return m
}

func expect(t *testing.T, input string, got *Problem, want string) {
	t.Helper()
	if (got == nil) != (want == "") || got != nil && !strings.Contains(got.Text, want) {
		t.Errorf("%s\ngot %+v, want %q", input, got, want)
	}
}

func anyCluster(string) bool { return true }

// withTypedStruct returns a route configuration with an extension.
func withTypedStruct(typeName, value string) string {
	return `typed_per_filter_config: {f: {"@type": type.googleapis.com/xds.type.v3.TypedStruct, type_url: type.googleapis.com/` + typeName +
		`, value: {` + value + `}}}`
}

func TestTypedStruct(t *testing.T) {
	const limit = "envoy.extensions.filters.http.local_ratelimit.v3.LocalRateLimit"
	for _, test := range []struct{ typeName, value, want string }{
		{limit, `stat_prefix: s, statPrefix: t, burst: 5, status: {code: toomanyrequests}`, ""},
		{limit, `stat_prefix: s, local_rate_limit_per_downstream_connection: "true", response_headers_to_add: {header: {key: a}}`, ""},
		{limit, `stat_prefix: s, token_bucket: {max_tokens: "1", tokens_per_fill: {value: 1}, fill_interval: {seconds: 1}}`, ""},
		{limit, `stat_prefix: 5`, "not a valid LocalRateLimit"},
		{limit, `stat_prefix: s, status: 429`, "not a valid LocalRateLimit"},
		{limit, `stat_prefix: s, token_bucket: {max_tokens: 1, fill_interval: 1m}`, "not a valid LocalRateLimit"},
		{limit, `stat_prefix: s, burst: 5, token_bucket: {max_tokens: 1, fill_interval: 0.01s}`, "at least 50ms"},
		{limit, `stat_prefix: s, descriptors: [{entries: [{key: a}], token_bucket: {max_tokens: 1, fill_interval: 0.01s}}]`, "at least 50ms"},
		{"envoy.config.filter.http.lua.v2.Lua", ``, "v2 API"},
		{"envoy.extensions.filters.http.lua.v3.LUA", ``, "has no type LUA"},
		{"example.Custom", `a: b`, ""},
	} {
		text := withTypedStruct(test.typeName, test.value)
		expect(t, text, new(Checker).Check(decoded(t, text, &routev3.RouteConfiguration{}), 39, anyCluster), test.want)
	}
}

func TestExtensionTypes(t *testing.T) {
	const lua = `"@type": type.googleapis.com/envoy.extensions.filters.http.lua.v3.`
	for text, want := range map[string]string{
		`typed_per_filter_config: {f: {` + lua + `Lua, inline_code: "x = 1"}}`:                           "routes need LuaPerRoute",
		`typed_per_filter_config: {f: {` + lua + `LuaPerRoute, source_code: {inline_string: "x = 1"}}}`:  "",
		`typed_per_filter_config: {f: {` + lua + `LuaPerRoute, source_code: {inline_string: "x != 1"}}}`: "syntax error in line 1",
	} {
		expect(t, text, new(Checker).Check(decoded(t, text, &routev3.RouteConfiguration{}), 39, anyCluster), want)
	}
	text := `access_log: [{name: a, typed_config: {` + lua + `Lua}}]`
	expect(t, text, new(Checker).Check(decoded(t, text, &listenerv3.Listener{}), 39, anyCluster), "accepts only access loggers")
}

func TestOperators(t *testing.T) {
	for _, test := range []struct {
		format  string
		version int
		want    string
	}{
		{"%REQ%", 39, "requires an argument"},
		{"%DURATION(ms)%", 39, "takes no argument"},
		{"%REQ(a?b):10% %START_TIME(%s)% %SPAN_ID%", 38, ""},
		{"%SPAN_ID%", 37, "requires Envoy 1.38"},
		{"%SPAN_ID% %CLIENT_IP%", 39, "CLIENT_IP"},
		{"%UPSTREAM_SERVICE_TIME%", 40, "not an Envoy command operator"},
		{"%UPSTREAM_SERVICE_TIME%", newestKnown + 1, ""},
	} {
		expect(t, test.format, LogFormat(test.format, nil).In(test.version), test.want)
	}
}

func TestTLSParameters(t *testing.T) {
	expect(t, "valid", TLSParameters([]string{"[ECDHE-ECDSA-AES128-GCM-SHA256|ECDHE-ECDSA-CHACHA20-POLY1305]", "HIGH"}, []string{"P-256"}), "")
	expect(t, "TLS 1.3", TLSParameters([]string{"TLS_AES_128_GCM_SHA256"}, nil), "not a TLS 1.2 cipher suite")
	expect(t, "unknown alias", TLSParameters([]string{"STRONG"}, nil), "not a TLS 1.2 cipher suite")
	expect(t, "curve", TLSParameters(nil, []string{"secp256r1"}), "not an ECDH curve")
}

func TestJWKS(t *testing.T) {
	const ec = `{"kty":"EC","crv":"P-256","x":"AwM7P6Lgf5zzHhAB3PpkyoYsYv77vbgKvjbDlHx2OPI","y":"OWFK7SlZ41D473LVL6LO5kKTloaqDAT_dfqYK13VBIQ"}`
	for text, want := range map[string]string{
		`{"keys":[` + ec + `]}`: "",
		`{"keys":[{"kty":"RSA","alg":"RSA-OAEP","n":"4K8F","e":"AQAB"},` + ec + `]}`: "",
		`{"keys":[{"kty":"RSA","n":"4K/F","e":"AQAB"}]}`:                             "no valid signing key",
		`{"keys":[]}`: "no valid signing key",
		ec:            "single key",
	} {
		expect(t, text, JWKS(text), want)
	}
}

func TestLua(t *testing.T) {
	expect(t, "LuaJIT", checkLua("for i = 1, 2 do if i == 1LL then goto next end ::next:: end local x = 0x1p4"), "")
	expect(t, "end", checkLua("function envoy_on_request(handle)\n  if true then\nend"), "ends unexpectedly")
}

// FuzzParsers checks that no input crashes a parser.
func FuzzParsers(f *testing.F) {
	f.Add(`{"keys":[{"kty":"EC","x":"AA"}], "token_bucket": {"fill_interval": {"seconds": 1}}, "a": "%REQ(b):1%"}`)
	f.Fuzz(func(t *testing.T, text string) {
		routes := &routev3.RouteConfiguration{}
		wrapped := `{"typed_per_filter_config": {"f": {"@type": "type.googleapis.com/xds.type.v3.TypedStruct", "value": ` + text +
			`, "type_url": "type.googleapis.com/envoy.config.listener.v3.Listener"}}}`
		problems := []*Problem{JWKS(text), checkLua(text), HeaderValue(text), TLSParameters([]string{text}, nil)}
		if protojson.Unmarshal([]byte(wrapped), routes) == nil {
			problems = append(problems, new(Checker).Check(routes, 0, anyCluster))
		}
		for _, problem := range problems {
			if problem != nil && problem.Text == "" {
				t.Errorf("%q has a problem without a text", text)
			}
		}
	})
}

func TestClusterConstraints(t *testing.T) {
	const tlsType = "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3."
	for text, want := range map[string]string{
		"type: ORIGINAL_DST, lb_policy: CLUSTER_PROVIDED":                                             "",
		"type: ORIGINAL_DST, lb_policy: LEAST_REQUEST":                                                "not LEAST_REQUEST",
		"lb_policy: CLUSTER_PROVIDED":                                                                 "provides no load balancer",
		"common_lb_config: {update_merge_window: -1s}":                                                "-1s is negative",
		`transport_socket: {name: tls, typed_config: {"@type": ` + tlsType + `DownstreamTlsContext}}`: "cannot be the transport socket",
		`transport_socket: {name: tls, typed_config: {"@type": ` + tlsType + `UpstreamTlsContext}}`:   "",
		"dns_failure_refresh_rate: {base_interval: 2s}":                                               "",
		"dns_failure_refresh_rate: {base_interval: 2s, max_interval: 2s}":                             "",
		"type: STRICT_DNS, dns_failure_refresh_rate: {base_interval: 2s, max_interval: 1s}":           "less than its base_interval",
	} {
		expect(t, text, new(Checker).Check(decoded(t, "{name: a, "+text+"}", &clusterv3.Cluster{}), 0, anyCluster), want)
	}
}

func TestAddressRanges(t *testing.T) {
	for prefix, want := range map[string]string{"10.0.0.0": "", "fd00::": "", "10.0.0.0/8": "not an IP address"} {
		text := `filter_chains: [{filter_chain_match: {prefix_ranges: [{address_prefix: "` + prefix + `"}]}}]`
		expect(t, text, new(Checker).Check(decoded(t, text, &listenerv3.Listener{}), 0, anyCluster), want)
	}
}

func TestLuaEscapes(t *testing.T) {
	for code, want := range map[string]string{
		`x = ("a.b"):match("a\.b")`:     `escape sequence \.`,
		`x = 'it\'s' .. "\\d\n\65\x41"`: "",
		`x = [[\d]] -- "\d"`:            "",
		`x = "--" .. '\d'`:              `escape sequence \d`,
		`x = [=[ ]] "\d" ]=]`:           "",
	} {
		expect(t, code, checkLua(code), want)
	}
}
