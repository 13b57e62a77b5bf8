package calls

import (
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
)

// The facts of these tests are those of Envoy's router_check_tool: its tests in
// test/tools/router_check/test/config, by the names of their files. The
// configurations are ours.

// TestPaths: TestRoutes, ComprehensiveRoutes. The first route that matches wins; the
// query is no part of the path; case counts unless it is switched off.
func TestPaths(t *testing.T) {
	testRoutes(t, `
virtual_hosts:
- name: site
  domains: [shop.example, www.shop.example]
  routes:
  - {match: {prefix: /new}, route: {cluster: new}}
  - {match: {path: /}, route: {cluster: root}}
  - {match: {prefix: /}, route: {cluster: site}}
- name: rest
  domains: ['*']
  routes:
  - {match: {path: /places, case_sensitive: false}, route: {cluster: places}}
  - {match: {path: /Exact, case_sensitive: true}, route: {cluster: exact}}
  - {match: {safe_regex: {regex: '/posts/([^/]+?)/vote/?'}}, route: {cluster: votes}}
  - {match: {path_separated_prefix: /api}, route: {cluster: api}}
  - {match: {prefix: /}, route: {cluster: rest}}
`, []routeCase{
		{get("shop.example", "/foo"), "site"},
		{get("www.shop.example", "/"), "root"},
		{get("WWW.shop.example", "/?a=b"), "root"},
		{get("www.shop.example", "/new/foo"), "new"},
		{get("www.shop.example", "/newer"), "new"},
		{get("api.shop.example", "/"), "rest"},
		{get("shop.example:80", "/"), "rest"}, // the port counts unless it is ignored
		{get("other", "/places?works=true"), "places"},
		{get("other", "/PLACES?works=true"), "places"},
		{get("other", "/exact"), "rest"},
		{get("other", "/Exact"), "exact"},
		{get("other", "/posts/1/vote"), "votes"},
		{get("other", "/posts/1/vote?now"), "votes"},
		{get("other", "/old/posts/1/vote"), "rest"}, // expressions match whole paths
		{get("other", "/posts/1/voted"), "rest"},
		{get("other", "/api"), "api"},
		{get("other", "/api/v1"), "api"},
		{get("other", "/apis"), "rest"},
	})
}

// TestConnect: a request to open a tunnel has no path, and only routes for such take it
// (Envoy test/common/router/config_impl_test.cc, TestConnectRoutes).
func TestConnect(t *testing.T) {
	tunnel := get("other:443", "")
	tunnel.Method = "CONNECT"
	testRoutes(t, `
virtual_hosts:
- name: all
  domains: ['*']
  routes:
  - {match: {prefix: /}, route: {cluster: site}}
  - {match: {connect_matcher: {}}, route: {cluster: tunnels}}
`, []routeCase{{tunnel, "tunnels"}, {get("other", ""), "site"}})
	testRoutes(t, `
virtual_hosts:
- {name: all, domains: ['*'], routes: [{match: {prefix: /}, route: {cluster: site}}]}
`, []routeCase{{tunnel, "refused 404 NR"}})
}

// TestHeaders: HeaderMatchedRouting.
func TestHeaders(t *testing.T) {
	testRoutes(t, `
virtual_hosts:
- name: all
  domains: ['*']
  routes:
  - {match: {prefix: /, headers: [{name: one, string_match: {exact: test}}]}, route: {cluster: one}}
  - {match: {prefix: /, headers: [{name: two, string_match: {exact: a}}, {name: three, string_match: {exact: b}}]}, route: {cluster: both}}
  - {match: {prefix: /, headers: [{name: there}]}, route: {cluster: there}}
  - {match: {prefix: /, headers: [{name: pattern, string_match: {safe_regex: {regex: 'user=test-\d+'}}}]}, route: {cluster: pattern}}
  - {match: {prefix: /, grpc: {}, headers: [{name: one, string_match: {exact: some}}]}, route: {cluster: grpc-one}}
  - {match: {prefix: /, grpc: {}}, route: {cluster: grpc}}
  - {match: {prefix: /, headers: [{name: gone, present_match: true, invert_match: true}, {name: ask, present_match: true}]}, route: {cluster: without}}
  - {match: {prefix: /, headers: [{name: number, range_match: {start: 1, end: 5}}]}, route: {cluster: number}}
  - {match: {prefix: /, query_parameters: [{name: debug, string_match: {exact: 'on'}}]}, route: {cluster: debug}}
  - {match: {prefix: /, headers: [{name: ':method', string_match: {exact: PUT}}]}, route: {cluster: put}}
  - {match: {prefix: /}, route: {cluster: none}}
`, []routeCase{
		{get("a", "/"), "none"},
		{get("a", "/", "One", "test"), "one"},
		{get("a", "/", "two", "a"), "none"},
		{get("a", "/", "two", "a", "three", "b"), "both"},
		{get("a", "/", "there", ""), "there"},
		{get("a", "/", "pattern", "user=test-1223"), "pattern"},
		{get("a", "/", "pattern", "customer=test-1223"), "none"},
		{get("a", "/", "content-type", "application/grpc+proto"), "grpc"},
		{get("a", "/", "content-type", "application/grpc+proto", "one", "some"), "grpc-one"},
		{get("a", "/", "content-type", "application/grpc-web"), "none"},
		{get("a", "/", "ask", "1"), "without"},
		{get("a", "/", "ask", "1", "gone", "1"), "none"},
		{get("a", "/", "number", "4"), "number"},
		{get("a", "/", "number", "5"), "none"}, // the end is outside
		{get("a", "/x?debug=on"), "debug"},
		{get("a", "/x?debug=off&debug=on"), "none"}, // the first counts
		{get("a", "/", ":method", "PUT"), "put"},
	})
}

// TestAnswersOfItsOwn: Redirect4, Redirect, DirectResponse; and what has no route.
func TestAnswersOfItsOwn(t *testing.T) {
	testRoutes(t, `
virtual_hosts:
- name: moved
  domains: [old.example]
  routes:
  - {match: {prefix: /foo}, redirect: {host_redirect: new.example}}
  - {match: {prefix: /bar}, redirect: {host_redirect: new.example, path_redirect: /new_bar, response_code: FOUND}}
  - {match: {prefix: /ping}, direct_response: {status: 200}}
  - {match: {prefix: /closed}, direct_response: {status: 503}}
- name: secure
  domains: ['secure.example:*', secure.example]
  require_tls: ALL
  routes:
  - {match: {prefix: /}, route: {cluster: secure}}
`, []routeCase{
		{get("old.example", "/foo"), "answered 301 http://new.example/foo"},
		{get("old.example", "/bar"), "answered 302 http://new.example/new_bar"},
		{get("old.example", "/ping"), "answered 200"},
		{get("old.example", "/closed"), "refused 503"},
		{get("old.example", "/other"), "refused 404 NR"},
		{get("other.example", "/"), "refused 404 NR"},
		{get("secure.example", "/a"), "answered 301 https://secure.example/a"},
		{get("secure.example", "/a", "x-forwarded-proto", "https"), "secure"},
	})
}

// TestShares: Weighted, Runtime. A fraction leaves the rest to the routes after it.
func TestShares(t *testing.T) {
	testRoutes(t, `
virtual_hosts:
- name: weighted
  domains: [weighted]
  routes:
  - match: {prefix: /}
    route: {weighted_clusters: {clusters: [{name: one, weight: 30}, {name: two, weight: 30}, {name: three, weight: 40}, {name: never, weight: 0}]}}
- name: some
  domains: [some]
  routes:
  - {match: {prefix: /, runtime_fraction: {default_value: {numerator: 25}}}, route: {cluster: quarter}}
  - {match: {prefix: /}, route: {cluster: rest}}
- name: all
  domains: [all]
  routes:
  - {match: {prefix: /, runtime_fraction: {default_value: {numerator: 100}}}, route: {cluster: all}}
  - {match: {prefix: /}, route: {cluster: rest}}
`, []routeCase{
		{get("weighted", "/"), "one 30%, two 30%, three 40%"},
		{get("some", "/"), "quarter 25%, rest 75%"},
		{get("all", "/"), "all"},
	})
}

// TestDomains: exact names first, then the longest suffix, the longest prefix, any
// (Envoy docs: config.route.v3.VirtualHost, domains).
func TestDomains(t *testing.T) {
	host := func(name string) string {
		return "\n- {name: '" + name + "', domains: ['" + name + "'], routes: [{match: {prefix: /}, route: {cluster: '" + name + "'}}]}"
	}
	testRoutes(t, "ignore_port_in_host_matching: true\nvirtual_hosts:"+
		host("a.b.example")+host("*.example")+host("*.b.example")+host("*-x.b.example")+host("foo.*")+host("foo.b.*")+host("*"), []routeCase{
		{get("a.b.example", "/"), "a.b.example"},
		{get("A.b.example:8080", "/"), "a.b.example"},
		{get("c.b.example", "/"), "*.b.example"},
		{get("c-x.b.example", "/"), "*-x.b.example"},
		{get("c.c.example", "/"), "*.example"},
		{get("foo.b.example", "/"), "*.b.example"}, // a suffix before a longer prefix
		{get("foo.b.org", "/"), "foo.b.*"},
		{get("foo.org", "/"), "foo.*"},
		{get("foo.", "/"), "*"},
		{get("[::1]:80", "/"), "*"},
		{get("", "/"), "*"},
	})
}

// TestClusterHeader: ClusterHeader, ContentType.
func TestClusterHeader(t *testing.T) {
	testRoutes(t, `
virtual_hosts:
- name: all
  domains: ['*']
  routes:
  - {match: {prefix: /foo, headers: [{name: ':authority'}]}, route: {cluster_header: ':authority'}}
  - {match: {prefix: /bar}, route: {cluster_header: to}}
  - {match: {prefix: /, headers: [{name: content-type, string_match: {exact: application/grpc}}]}, route: {cluster: grpc}}
  - {match: {prefix: /}, route: {cluster: rest}}
`, []routeCase{
		{get("here", "/foo"), "here"},
		{get("a", "/bar", "to", "there"), "there"},
		{get("a", "/bar"), "refused NC"},
		{get("a", "/", "content-type", "application/grpc"), "grpc"},
		{get("a", "/", "content-type", "foo"), "rest"},
	})
}

// TestMetadata: DynamicMetadata, of a request for which no filter has left any; an
// inverted matcher takes that (Envoy source/common/common/matchers.cc).
func TestMetadata(t *testing.T) {
	foo := func(more string) string {
		return "dynamic_metadata: [{filter: example, path: [{key: foo}], value: {string_match: {exact: bar}}" + more + "}]"
	}
	testRoutes(t, `
virtual_hosts:
- name: all
  domains: ['*']
  routes:
  - {match: {path: /example, `+foo("")+`}, route: {cluster: bar}}
  - {match: {path: /example}, route: {cluster: rest}}
  - {match: {path: /inverted, `+foo(", invert: true")+`}, route: {cluster: inverted}}
  - {match: {path: /inverted}, route: {cluster: rest}}
`, []routeCase{
		{get("a", "/example"), "rest"},
		{get("a", "/inverted"), "inverted"},
	})
}

// TestRewrites: TestRoutes. What a server gets of path and host.
func TestRewrites(t *testing.T) {
	routes := message(t, `
name: edge
virtual_hosts:
- name: all
  domains: ['*']
  routes:
  - {match: {prefix: /new}, route: {cluster: c, prefix_rewrite: /api/new}}
  - {match: {path: /places, case_sensitive: false}, route: {cluster: c, prefix_rewrite: /rewrote}}
  - {match: {prefix: /host}, route: {cluster: c, host_rewrite_literal: other}}
  - match: {safe_regex: {regex: '/v1/posts/([^/]+?)/vote/?'}}
    route: {cluster: c, regex_rewrite: {pattern: {regex: '^/v1/posts/([^/]+?)/(.*)$'}, substitution: '/public/\1/\2'}}
  - {match: {prefix: /}, route: {cluster: c}}
`, &routev3.RouteConfiguration{})
	p := New(Messages{
		Listeners: []*listenerv3.Listener{listen(t, manage(""))},
		Routes:    []*routev3.RouteConfiguration{routes},
		Clusters: []*clusterv3.Cluster{message(t, `
name: c
type: STATIC
load_assignment: {cluster_name: c, endpoints: [{lb_endpoints: [{endpoint: {address: {socket_address: {address: 10.0.0.9, port_value: 80}}}}]}]}
`, &clusterv3.Cluster{})},
	})
	for _, c := range []struct{ path, want, host string }{
		{"/", "/", "shop"},
		{"/new/foo", "/api/new/foo", "shop"},
		{"/places?works=true", "/rewrote?works=true", "shop"},
		{"/PLACES?works=true", "/rewrote?works=true", "shop"},
		{"/Placed", "/Placed", "shop"},
		{"/host/me", "/host/me", "other"},
		{"/v1/posts/7/vote", "/public/7/vote", "shop"},
	} {
		w := p.Follow(get("shop", c.path))
		if w[0].Upstream == nil {
			t.Errorf("%s: %+v", c.path, w[0].Outcome)
		} else if got := w[0].Upstream.Request; got.Path != c.want || got.Authority != c.host {
			t.Errorf("%s: %s of %s, want %s of %s", c.path, got.Path, got.Authority, c.want, c.host)
		}
	}
}
