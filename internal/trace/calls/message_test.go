package calls

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
)

// The expected values in this file were observed with Envoy 1.39.3, and with 1.37.0 where a test names that version.

// managed returns a proxy with connection manager settings and routes to the cluster here.
func managed(t testing.TB, settings, routes string) *Proxy {
	t.Helper()
	chains := strings.Replace(manage(""), "normalize_path: true", "normalize_path: true"+strings.ReplaceAll("\n"+settings, "\n", "\n      "),
		1)
	if routes == "" {
		routes = "{match: {prefix: /}, route: {cluster: here}}"
	}
	return New(Messages{
		Listeners: []*listenerv3.Listener{listen(t, chains)},
		Routes: []*routev3.RouteConfiguration{
			message(t, "{name: edge, virtual_hosts: [{name: all, domains: ['*'], routes: ["+routes+"]}]}", &routev3.RouteConfiguration{}),
		},
		Clusters: []*clusterv3.Cluster{message(t, "name: here"+here, &clusterv3.Cluster{})},
	})
}

func overHTTP2(c Call) Call {
	c.Protocol = HTTP2
	return c
}

func TestCodec(t *testing.T) {
	webSocket := get("a", "/", "connection", "Upgrade", "upgrade", "websocket")
	const upgrades = "upgrade_configs: [{upgrade_type: websocket}]"
	for _, test := range []struct {
		settings string
		call     Call
		want     string
	}{
		{"", get("a", " /items"), "here"},
		{"", get("a", " "), "refused 400 DPE"},
		{"", get("a", "items"), "refused 400 DPE"},
		{"", get("a", "/a b"), "refused 400 DPE"},
		{"", get("https://a", "/"), "refused 400 DPE"},
		{"", get("a", "/", ":method", "get"), "refused 400 DPE"},
		{"", get("a", "/", "x", strings.Repeat("a", 70_000)), "refused 431 DPE"},
		{"max_request_headers_kb: 96", get("a", "/", "x", strings.Repeat("a", 70_000)), "here"},
		{"", get("a", "/", "transfer-encoding", "gzip"), "refused 501 DPE"},
		{"", get("a", "/", "a_b", "c"), "here"},
		{"common_http_protocol_options: {headers_with_underscores_action: REJECT_REQUEST}", get("a", "/", "a_b", "c"), "refused 400 DPE"},
		{upgrades, webSocket, "here"},
		{upgrades, overHTTP2(webSocket), "refused DPE"},
		{upgrades + "\nhttp2_protocol_options: {allow_connect: true}", overHTTP2(webSocket), "here"},
		{"path_with_escaped_slashes_action: UNESCAPE_AND_REDIRECT", get("a", "/a%2Fb"), "answered 307 /a/b"},
		{"local_reply_config: {mappers: [{filter: {response_flag_filter: {flags: [DPE]}}, status_code: 403}]}", get("a", "b"), "refused 403 DPE"},
	} {
		if got := ends(managed(t, test.settings, "").Follow(test.call)); got != test.want {
			t.Errorf("%q, %s %.20s: got %s, want %s", test.settings, test.call.Authority, test.call.Path, got, test.want)
		}
	}
}

func TestManagedHeaders(t *testing.T) {
	sent := get("a", "/", "x-envoy-original-path", "/admin", "x-envoy-retry-on", "5xx", "x-envoy-internal", "true", "keep-alive", "5",
		"connection", "x-hop", "x-hop", "1", "x-forwarded-client-cert", "URI=forged", "x-request-id", "mine", "x-kept", "1")
	for settings, want := range map[string]string{
		"": "X-Envoy-Original-Path: /admin|X-Forwarded-Proto: http|X-Kept: 1|X-Request-Id: mine|",
		"use_remote_address: true": "X-Envoy-External-Address: 10.0.0.1|X-Forwarded-For: 10.0.0.1|X-Forwarded-Proto: http|X-Kept: 1|" +
			"X-Request-Id: " + generatedRequestID + "|",
	} {
		var got strings.Builder
		if err := managed(t, settings, "").Follow(sent)[0].Upstream.Request.Header.Write(&got); err != nil {
			t.Fatal(err)
		}
		if got := strings.ReplaceAll(got.String(), "\r\n", "|"); got != want {
			t.Errorf("%q:\ngot  %s\nwant %s", settings, got, want)
		}
	}
}

func TestRewrittenPath(t *testing.T) {
	for _, test := range []struct{ pattern, substitution, path, want string }{
		{`^/cart(.*)$`, `\1`, "/cart/a", "/a"},
		{`^/cart(.*)$`, `\1`, "/cart?x=1", "/cart?x=1"},
		{`^/old/(.*)$`, `/v2/\2`, "/old/a", "/old/a"},
		{`^/old/(.*)$`, `/v2/\1\.json`, "/old/a", "/v2/a"},
		{`^/old/(.*)$`, `/$1/\1`, "/old/a", "/$1/a"},
	} {
		route := `{match: {prefix: /}, route: {cluster: here, regex_rewrite: {pattern: {regex: '` + test.pattern + `'}, substitution: '` +
			test.substitution + `'}}}`
		if got := managed(t, "", route).Follow(get("a", test.path))[0].Upstream.Request.Path; got != test.want {
			t.Errorf("%+v: got %s", test, got)
		}
	}
}

func TestVersions(t *testing.T) {
	const routes = `{match: {prefix: /admin}, direct_response: {status: 403}},
		{match: {prefix: /, headers: [{name: x-group, string_match: {exact: beta}}]}, route: {cluster: here}}`
	for version, want := range map[Version][2]string{37: {"refused 404 NR", "refused 404 NR"}, 39: {"here", "refused 403"}} {
		p := managed(t, "", routes)
		p.Version = version
		got := [2]string{ends(p.Follow(get("a", "/", "x-group", "staff", "x-group", "beta"))), ends(p.Follow(get("a", "/x/..;/admin")))}
		if got != want {
			t.Errorf("Envoy 1.%d: got %q, want %q", version, got, want)
		}
	}
}

func TestProxyProtocol(t *testing.T) {
	plain, expecting := managed(t, "", ""), managed(t, "use_remote_address: true", "")
	filters := &expecting.listeners[0].message.ListenerFilters
	*filters = append(*filters, &listenerv3.ListenerFilter{Name: "envoy.filters.listener.proxy_protocol"})
	*expecting.listeners[0] = *newListener(expecting.listeners[0].message)
	without := get("a", "/")
	without.FromProxy = true
	with := without
	with.ProxyHeader = &ProxyHeader{Client: netip.MustParseAddr("203.0.113.7")}
	if got := plain.Follow(with)[0].Outcome.Details; got != UnexpectedProxyHeader {
		t.Errorf("an unexpected header: got %q", got)
	}
	if got := expecting.Follow(without)[0].Outcome.Details; got != MissingProxyHeader {
		t.Errorf("a missing header: got %q", got)
	}
	if got := expecting.Follow(with)[0].Upstream.Request; got.ProxyHeader != nil || got.Header.Get("X-Forwarded-For") != "203.0.113.7" {
		t.Errorf("an expected header: got %+v", got)
	}
}

func TestTokenExtraction(t *testing.T) {
	p := filtered(t, `
- name: envoy.filters.http.jwt_authn
  typed_config:
    "@type": type.googleapis.com/envoy.extensions.filters.http.jwt_authn.v3.JwtAuthentication
    providers:
      one: {issuer: one, from_headers: [{name: authorization, value_prefix: Bearer}], from_params: [t], from_cookies: [session]}
    rules: [{match: {prefix: /}, requires: {provider_name: one}}]`, "")
	good := token(`{"iss": "one"}`)
	bare, old := strings.TrimPrefix(good, "Bearer "), strings.TrimPrefix(token(`{"iss": "one", "exp": 1}`), "Bearer ")
	for _, test := range []struct {
		call Call
		want string
	}{
		{get("a", "/", "authorization", good), "here"},
		{get("a", "/", "authorization", "Bearer "+good), "refused 401"},
		{get("a", "/", "authorization", good+",x=y"), "refused 401"},
		{get("a", "/", "authorization", good, "cookie", "session="+old), "refused 401"},
		{get("a", "/", "cookie", "theme=dark", "cookie", "session="+bare), "here"},
		{get("a", "/", "authorization", token(`{"iss": "one", "sub": 42}`)), "refused 401"},
	} {
		if got := ends(p.Follow(test.call)); got != test.want {
			t.Errorf("%v: got %s, want %s", test.call.Header, got, test.want)
		}
	}
	if got := p.Follow(get("a", "/?a=1&t="+bare+"&b=2"))[0].Upstream.Request.Path; got != "/?a=1&b=2" {
		t.Errorf("the forwarded path is %s", got)
	}
}

// FuzzRequest checks that no request crashes the codec or the token parser.
func FuzzRequest(f *testing.F) {
	f.Add("a:80", "/a/..;/%2e?t=a.b.c#", "connection", "upgrade, x", `{"iss": 1}`)
	p := managed(f, "use_remote_address: true\nxff_num_trusted_hops: 1", "")
	f.Fuzz(func(t *testing.T, authority, path, name, value, text string) {
		call := get(authority, path)
		call.Header = http.Header{name: {value, text}}
		if up := p.Follow(call)[0].Upstream; up != nil && !strings.HasPrefix(up.Request.Path, "/") {
			t.Errorf("%q is forwarded as %q", path, up.Request.Path)
		}
		if parsed, problem := parseToken(text); problem == "" && parsed.claims == nil {
			t.Errorf("%q is valid, but has no claims", text)
		}
	})
}
