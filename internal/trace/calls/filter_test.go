package calls

import (
	"encoding/base64"
	"strings"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
)

const here = `
type: STATIC
load_assignment: {cluster_name: here, endpoints: [{lb_endpoints: [{endpoint: {address: {socket_address: {address: 10.0.0.9, port_value: 8080}}}}]}]}`

// filtered is a proxy with HTTP filters before a route to cluster here; route is
// what else its route has.
func filtered(t testing.TB, filters, route string) *Proxy {
	t.Helper()
	return New(Messages{
		Listeners: []*listenerv3.Listener{listen(t, manage(filters))},
		Routes: []*routev3.RouteConfiguration{message(t, `
name: edge
virtual_hosts:
- name: all
  domains: [a]
  routes:
  - match: {prefix: /}
    route: {cluster: here}`+strings.ReplaceAll(route, "\n", "\n    "), &routev3.RouteConfiguration{})},
		Clusters: []*clusterv3.Cluster{message(t, "name: here"+here, &clusterv3.Cluster{})},
	})
}

// rules is an RBAC filter with one policy.
func rules(action, permission, principal string) string {
	return `
- name: envoy.filters.http.rbac
  typed_config:
    "@type": type.googleapis.com/envoy.extensions.filters.http.rbac.v3.RBAC
    rules: {action: ` + action + `, policies: {only: {permissions: [` + permission + `], principals: [` + principal + `]}}}`
}

// TestRBAC has the facts of Envoy's test/extensions/filters/common/rbac/matchers_test.cc
// (the tests' names stand beside them): each matcher allows or it does not.
func TestRBAC(t *testing.T) {
	by := func(identity string) Call {
		c := get("a", "/")
		c.TLS = []TLS{{Certificate: identity != "", Identity: identity}}
		return c
	}
	for _, test := range []struct {
		name, permission, principal string
		call                        Call
		allowed                     bool
	}{
		{"AndMatcher.Permission_Set", "{and_rules: {rules: [{any: true}, {destination_port: 80}]}}", "{any: true}", get("a", "/"), true},
		{"AndMatcher.Permission_Set", "{and_rules: {rules: [{any: true}, {destination_port: 123}]}}", "{any: true}", get("a", "/"), false},
		{"OrMatcher.Permission_Set", "{or_rules: {rules: [{destination_port: 123}]}}", "{any: true}", get("a", "/"), false},
		{"OrMatcher.Permission_Set", "{or_rules: {rules: [{destination_port: 123}, {any: true}]}}", "{any: true}", get("a", "/"), true},
		{"AndMatcher.Principal_Set", "{any: true}", "{and_ids: {ids: [{any: true}, {direct_remote_ip: {address_prefix: 10.0.0.0, prefix_len: 24}}]}}", get("a", "/"), true},
		{"AndMatcher.Principal_Set", "{any: true}", "{and_ids: {ids: [{any: true}, {direct_remote_ip: {address_prefix: 10.0.1.0, prefix_len: 24}}]}}", get("a", "/"), false},
		{"NotMatcher.Permission", "{not_rule: {any: true}}", "{any: true}", get("a", "/"), false},
		{"NotMatcher.Principal", "{any: true}", "{not_id: {any: true}}", get("a", "/"), false},
		{"HeaderMatcher", "{header: {name: foo, string_match: {exact: bar}}}", "{any: true}", get("a", "/", "foo", "bar"), true},
		{"HeaderMatcher", "{header: {name: foo, string_match: {exact: bar}}}", "{any: true}", get("a", "/", "foo", "baz"), false},
		{"HeaderMatcher", "{header: {name: foo, string_match: {exact: bar}}}", "{any: true}", get("a", "/"), false},
		{"IPMatcher", "{destination_ip: {address_prefix: 10.0.0.0, prefix_len: 24}}", "{any: true}", get("a", "/"), true},
		{"PortRangeMatcher", "{destination_port_range: {start: 80, end: 81}}", "{any: true}", get("a", "/"), true},
		{"PortRangeMatcher", "{destination_port_range: {start: 1, end: 80}}", "{any: true}", get("a", "/"), false},
		{"AuthenticatedMatcher.uriSanPeerCertificate", "{any: true}", "{authenticated: {principal_name: {exact: foo}}}", by("foo"), true},
		{"AuthenticatedMatcher.uriSanPeerCertificate", "{any: true}", "{authenticated: {principal_name: {exact: bar}}}", by("foo"), false},
		{"AuthenticatedMatcher.AnySSLSubject", "{any: true}", "{authenticated: {}}", by("foo"), true},
		{"AuthenticatedMatcher.NoSSL", "{any: true}", "{authenticated: {}}", get("a", "/"), false},
		{"PathMatcher.ValidPathInHeader", "{url_path: {path: {safe_regex: {regex: '.*cluster=foo'}}}}", "{any: true}", get("a", "/a?cluster=foo"), false},
		{"PathMatcher", "{url_path: {path: {exact: /exact}}}", "{any: true}", get("a", "/exact?param=val"), true},
		{"PathMatcher", "{url_path: {path: {exact: /exact}}}", "{any: true}", get("a", "/exacz"), false},
		// Envoy docs, UriTemplateMatchConfig.
		{"template", "{uri_template: {name: t, typed_config: {'@type': type.googleapis.com/envoy.extensions.path.match.uri_template.v3.UriTemplateMatchConfig, path_template: '/a/*/c'}}}", "{any: true}", get("a", "/a/b/c"), true},
		{"template", "{uri_template: {name: t, typed_config: {'@type': type.googleapis.com/envoy.extensions.path.match.uri_template.v3.UriTemplateMatchConfig, path_template: '/a/*/c'}}}", "{any: true}", get("a", "/a/b/b/c"), false},
		{"template", "{uri_template: {name: t, typed_config: {'@type': type.googleapis.com/envoy.extensions.path.match.uri_template.v3.UriTemplateMatchConfig, path_template: '/a/{x=*}/{rest=**}'}}}", "{any: true}", get("a", "/a/b/b/c"), true},
	} {
		for action, want := range map[string]bool{"ALLOW": test.allowed, "DENY": !test.allowed} {
			p := filtered(t, rules(action, test.permission, test.principal), "")
			if len(test.call.TLS) > 0 {
				p = New(secured(t, rules(action, test.permission, test.principal)))
			}
			text := map[bool]string{true: "here", false: "refused 403"}[want]
			if got := ends(p.Follow(test.call)); got != text {
				t.Errorf("%s, %s: %s, want %s", test.name, action, got, text)
			}
		}
	}
}

// secured is filtered behind TLS.
func secured(t testing.TB, filters string) Messages {
	l := listen(t, manage(filters)+`
  transport_socket:
    name: envoy.transport_sockets.tls
    typed_config:
      "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.DownstreamTlsContext
      require_client_certificate: true
      common_tls_context: {combined_validation_context: {default_validation_context: {match_typed_subject_alt_names: [{san_type: URI, matcher: {prefix: f}}]}}}`)
	return Messages{
		Listeners: []*listenerv3.Listener{l},
		Routes:    []*routev3.RouteConfiguration{message(t, "{name: edge, virtual_hosts: [{name: all, domains: ['*'], routes: [{match: {prefix: /}, route: {cluster: here}}]}]}", &routev3.RouteConfiguration{})},
		Clusters:  []*clusterv3.Cluster{message(t, "name: here"+here, &clusterv3.Cluster{})},
	}
}

// TestTLS: who demands a certificate gets one or closes the connection (Envoy docs:
// DownstreamTlsContext.require_client_certificate, CertificateValidationContext).
func TestTLS(t *testing.T) {
	p := New(secured(t, ""))
	for want, layers := range map[string][]TLS{
		"here":                              {{Certificate: true, Identity: "foo"}},
		"refused no client certificate":     {{}},
		"refused " + WrongClientCertificate: {{Certificate: true, Identity: "bar"}},
		"refused " + TLSRequired:            nil,
		"refused 400 DPE codec_error":       {{Certificate: true}, {}}, // TLS inside of TLS is no HTTP
	} {
		c := get("a", "/")
		c.TLS = layers
		b := p.Follow(c)[0]
		got := ends(Walk{b})
		if b.Outcome.Fate == Refused {
			got += " " + b.Outcome.Details
		}
		if got != want {
			t.Errorf("%+v: %s, want %s", layers, got, want)
		}
	}
}

func token(claims string) string {
	return "Bearer e30." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".c2ln"
}

// TestTokens has statuses of Envoy's docs on the JWT filter, and of
// test/extensions/filters/http/jwt_authn/{group_verifier,authenticator}_test.cc:
// "may be missing" does not excuse a bad one.
func TestTokens(t *testing.T) {
	filter := func(requires string) string {
		return `
- name: envoy.filters.http.jwt_authn
  typed_config:
    "@type": type.googleapis.com/envoy.extensions.filters.http.jwt_authn.v3.JwtAuthentication
    bypass_cors_preflight: true
    providers:
      one: {issuer: one, audiences: [shop], payload_in_metadata: payload, normalize_payload_in_metadata: {space_delimited_claims: [scope]}, local_jwks: {inline_string: '{}'}}
      three: {issuer: three, local_jwks: {inline_string: '{}'}}
      two: {issuer: two, from_headers: [{name: x-token}], local_jwks: {inline_string: '{}'}}
    rules: [{match: {prefix: /}, requires: ` + requires + `}]` + rules("DENY", "{any: true}", `
      {metadata: {filter: envoy.filters.http.jwt_authn, path: [{key: payload}, {key: scope}], value: {list_match: {one_of: {string_match: {exact: write}}}}}}`)
	}
	const optional = "{requires_any: {requirements: [{provider_name: one}, {allow_missing: {}}]}}"
	good, bad := token(`{"iss": "one", "aud": ["shop"]}`), token(`{"iss": "other"}`)
	for _, test := range []struct {
		requires string
		call     Call
		want     string
	}{
		{"{provider_name: one}", get("a", "/"), "refused 401"},
		{"{provider_name: one}", get("a", "/", "authorization", good), "here"},
		{"{provider_name: one}", get("a", "/", "authorization", token(`{"iss": "one", "aud": "other"}`)), "refused 403"},
		{"{provider_name: one}", get("a", "/", "authorization", "Bearer a.b"), "refused 401"},
		{"{provider_name: one}", get("a", "/", "authorization", "Bearer a.\xff.c"), "refused 401"},
		{"{provider_name: one}", get("a", "/?access_token="+strings.TrimPrefix(good, "Bearer ")), "here"},
		{"{provider_name: one}", get("a", "/", ":method", "OPTIONS", "origin", "b", "access-control-request-method", "GET"), "here"},
		{optional, get("a", "/"), "here"},
		{optional, get("a", "/", "authorization", good), "here"},
		{optional, get("a", "/", "authorization", bad), "refused 401"},
		{optional, get("a", "/", "authorization", token(`{"iss": "one", "aud": "shop", "scope": "read write"}`)), "refused 403"},
		{"{requires_all: {requirements: [{provider_name: one}, {provider_name: two}]}}", get("a", "/", "authorization", good), "refused 401"},
		{"{requires_all: {requirements: [{provider_name: one}, {provider_name: two}]}}", get("a", "/", "authorization", good, "x-token", strings.TrimPrefix(token(`{"iss": "two"}`), "Bearer ")), "here"},
		{"{requires_any: {requirements: [{provider_name: one}, {provider_name: three}, {allow_missing: {}}]}}", get("a", "/", "authorization", token(`{"iss": "one", "aud": "other"}`)), "refused 403"},
		{"{}", get("a", "/"), "here"},
	} {
		if got := ends(filtered(t, filter(test.requires), "").Follow(test.call)); got != test.want {
			t.Errorf("%s, %v: %s, want %s", test.requires, test.call.Header, got, test.want)
		}
	}
}

// TestRouteFilters: what a route says to filters (Envoy docs: fault injection, CORS,
// per-route configuration), and that a missing route is told by the last filter.
func TestRouteFilters(t *testing.T) {
	const cors = `
- name: envoy.filters.http.cors
- name: envoy.filters.http.fault`
	fault := func(percent, more string) string {
		return `
typed_per_filter_config:
  envoy.filters.http.fault:
    "@type": type.googleapis.com/envoy.extensions.filters.http.fault.v3.HTTPFault
    abort: {http_status: 555, percentage: {numerator: ` + percent + `}}` + more
	}
	const origins = `
typed_per_filter_config:
  envoy.filters.http.cors:
    "@type": type.googleapis.com/envoy.extensions.filters.http.cors.v3.CorsPolicy
    allow_origin_string_match: [{exact: good}]`
	deny := rules("DENY", "{any: true}", "{any: true}")
	for _, test := range []struct {
		filters, route string
		call           Call
		want           string
	}{
		{cors, fault("10", ""), get("a", "/"), "refused 555 FI 10%, here 90%"},
		{cors, fault("100", ""), get("a", "/"), "refused 555 FI"},
		{cors, fault("100", "\n    headers: [{name: x, string_match: {exact: 'yes'}}]"), get("a", "/"), "here"},
		{cors, origins, get("a", "/", ":method", "OPTIONS", "origin", "good", "access-control-request-method", "GET"), "answered 200"},
		{cors, origins, get("a", "/", ":method", "OPTIONS", "origin", "bad", "access-control-request-method", "GET"), "here"},
		{cors, origins, get("a", "/", "origin", "good"), "here"},
		{deny, "", get("unknown", "/"), "refused 403"},
		{cors, "", get("unknown", "/"), "refused 404 NR"},
		{deny, `
typed_per_filter_config:
  envoy.filters.http.rbac: {"@type": type.googleapis.com/envoy.extensions.filters.http.rbac.v3.RBACPerRoute}`, get("a", "/"), "here"},
		{deny, `
typed_per_filter_config:
  envoy.filters.http.rbac: {"@type": type.googleapis.com/envoy.config.route.v3.FilterConfig, disabled: true}`, get("a", "/"), "here"},
	} {
		if got := ends(filtered(t, test.filters, test.route).Follow(test.call)); got != test.want {
			t.Errorf("%s%s: %s, want %s", test.filters, test.route, got, test.want)
		}
	}
}

// TestPerhaps: a filter that decides by what is not in the configuration is named,
// external authorisation only where the rules before it ask for it.
func TestPerhaps(t *testing.T) {
	asks := func(port string) string {
		return `
- name: rules
  typed_config:
    "@type": type.googleapis.com/envoy.extensions.filters.http.rbac.v3.RBAC
    shadow_rules_stat_prefix: ext_
    shadow_rules: {action: DENY, policies: {ask: {permissions: [{destination_port: ` + port + `}], principals: [{any: true}]}}}
- name: authorizer
  typed_config:
    "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthz
    filter_enabled_metadata: {filter: envoy.filters.http.rbac, path: [{key: ext_shadow_effective_policy_id}], value: {string_match: {prefix: ask}}}`
	}
	for filters, want := range map[string]string{
		asks("80"): "authorizer", asks("81"): "", "\n- name: envoy.filters.http.lua": "envoy.filters.http.lua",
		"\n- name: my-plugin\n  config_discovery: {config_source: {ads: {}}, type_urls: [x]}": "my-plugin",
	} {
		b := filtered(t, filters, "").Follow(get("a", "/"))[0]
		if got := strings.Join(b.Perhaps, " "); got != want || b.Outcome.Cluster != "here" {
			t.Errorf("%s: %q, %+v, want %q", filters, got, b.Outcome, want)
		}
	}
}
