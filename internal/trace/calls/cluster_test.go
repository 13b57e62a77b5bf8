package calls

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	_ "github.com/envoyproxy/go-control-plane/envoy/extensions/clusters/dynamic_forward_proxy/v3"
)

const h2 = `
typed_extension_protocol_options:
  envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
    "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
    explicit_http_config: {http2_protocol_options: {}}`

// TestClusters: statuses and flags are those of Envoy's docs (access log,
// %RESPONSE_FLAGS%; load balancing, panic threshold).
func TestClusters(t *testing.T) {
	with := func(health string) string {
		return strings.Replace(here, "endpoint: {address", "health_status: "+health+", endpoint: {address", 1)
	}
	grpc := get("a", "/", "content-type", "application/grpc")
	grpc.Protocol = HTTP2
	redirected := get("a", "/")
	redirected.Via = Outbound
	for _, test := range []struct {
		cluster string
		call    Call
		want    string
	}{
		{here, get("a", "/"), "answered"},
		{"\ntype: STATIC", get("a", "/"), "refused 503 UH"},
		{"\ntype: EDS", get("a", "/"), "refused 503 UH"},
		{with("UNHEALTHY"), get("a", "/"), "answered"}, // in panic all are called
		{with("UNHEALTHY") + "\ncommon_lb_config: {healthy_panic_threshold: {value: 0}}", get("a", "/"), "refused 503 UH"},
		{with("DRAINING") + "\ncommon_lb_config: {healthy_panic_threshold: {value: 0}}", get("a", "/"), "refused 503 UH"},
		{here + "\ncircuit_breakers: {thresholds: [{max_pending_requests: 0}]}", get("a", "/"), "refused 503 UO"},
		{here, grpc, "refused 502 UPE"},
		{here + h2, grpc, "answered"},
		{"\ntype: ORIGINAL_DST", redirected, "answered"},
		{"\ntype: ORIGINAL_DST", get("a", "/"), "refused 503 UH"}, // docs: the address must have been restored
		{"\ncluster_type: {name: envoy.clusters.dynamic_forward_proxy, typed_config: {'@type': type.googleapis.com/envoy.extensions.clusters.dynamic_forward_proxy.v3.ClusterConfig}}", get("a", "/"), "answered"},
		{"\ncluster_type: {name: envoy.clusters.aggregate}", get("a", "/"), "not judged"},
	} {
		p := New(Messages{
			Listeners: []*listenerv3.Listener{listen(t, manage(""))},
			Routes:    []*routev3.RouteConfiguration{message(t, "{name: edge, virtual_hosts: [{name: all, domains: ['*'], routes: [{match: {prefix: /}, route: {cluster: here}}]}]}", &routev3.RouteConfiguration{})},
			Clusters:  []*clusterv3.Cluster{message(t, "name: here"+test.cluster, &clusterv3.Cluster{})},
		})
		o := p.Follow(test.call)[0].Outcome
		if got := strings.Join(strings.Fields(o.Fate.String()+" "+status(o.Status)+" "+o.Flag), " "); got != test.want {
			t.Errorf("%s: %s, want %s", test.cluster, got, test.want)
		}
	}
}

// TestPassedConnection: a TCP proxy speaks no HTTP (Envoy docs, TCP proxy): what is in the
// connection, gRPC in TLS say, is for the server.
func TestPassedConnection(t *testing.T) {
	p := New(Messages{
		Listeners: []*listenerv3.Listener{listen(t, `
filter_chains:
- filters:
  - name: envoy.filters.network.tcp_proxy
    typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.network.tcp_proxy.v3.TcpProxy, cluster: here}`)},
		Clusters: []*clusterv3.Cluster{message(t, "name: here"+here, &clusterv3.Cluster{})},
	})
	call := get("a", "/", "content-type", "application/grpc")
	call.Protocol, call.TLS = HTTP2, []TLS{{ServerName: "a", ALPN: []string{"h2"}}}
	if o := p.Follow(call)[0].Outcome; o.Fate != Answered {
		t.Errorf("%+v", o)
	}
}

// caller is a sidecar whose cluster speaks mutual TLS to endpoints that are labelled so.
func caller(t testing.TB) *Proxy {
	return New(Messages{
		Listeners: []*listenerv3.Listener{listen(t, manage("\n- name: istio.alpn"))},
		Routes: []*routev3.RouteConfiguration{message(t, `
name: edge
virtual_hosts:
- name: all
  domains: ['*']
  request_headers_to_add: [{header: {key: x-added, value: 'yes'}}]
  routes:
  - {match: {prefix: /old}, route: {cluster: shop, prefix_rewrite: /new, host_rewrite_literal: shop.internal}}`, &routev3.RouteConfiguration{})},
		Clusters: []*clusterv3.Cluster{message(t, `
name: shop
type: EDS
eds_cluster_config: {service_name: shop-endpoints}
transport_socket_matches:
- name: mutual
  match: {tlsMode: istio}
  transport_socket:
    name: envoy.transport_sockets.tls
    typed_config:
      "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext
      sni: outbound_.80_._.shop
      common_tls_context: {alpn_protocols: [istio], tls_certificate_sds_secret_configs: [{name: default}]}
- {name: plain, match: {}, transport_socket: {name: envoy.transport_sockets.raw_buffer}}`, &clusterv3.Cluster{})},
		Assignments: []*endpointv3.ClusterLoadAssignment{message(t, `
cluster_name: shop-endpoints
endpoints:
- lb_endpoints:
  - endpoint: {address: {socket_address: {address: 10.0.0.9, port_value: 8080}}}
    metadata: {filter_metadata: {envoy.transport_socket_match: {tlsMode: istio}}}
  - endpoint: {address: {socket_address: {address: 10.0.0.10, port_value: 8080}}}`, &endpointv3.ClusterLoadAssignment{})},
	})
}

// TestNextProxy: what one proxy sends is what the next receives.
func TestNextProxy(t *testing.T) {
	b := caller(t).Follow(get("shop", "/old/a?b", "Cookie", "c=d"))[0]
	if b.Upstream == nil || len(b.Upstream.Endpoints) != 2 {
		t.Fatalf("%+v", b)
	}
	source := netip.MustParseAddrPort("10.0.0.2:5000")
	got := b.Upstream.Call(b.Upstream.Endpoints[0], source, "spiffe://a/ns/b/sa/c")
	want := Call{
		Via: Inbound, Source: source, Destination: netip.MustParseAddrPort("10.0.0.9:8080"), Protocol: HTTP1,
		TLS:    []TLS{{ServerName: "outbound_.80_._.shop", ALPN: []string{"istio-http/1.1", "istio", "http/1.1"}, Certificate: true, Identity: "spiffe://a/ns/b/sa/c"}},
		Method: "GET", Authority: "shop.internal", Path: "/new/a?b", FromProxy: true,
		Header: map[string][]string{
			"Cookie": {"c=d"}, "X-Added": {"yes"}, "X-Forwarded-Proto": {"http"}, "X-Request-Id": {generatedRequestID},
			"X-Envoy-Original-Host": {"shop"}, "X-Envoy-Original-Path": {"/old/a?b"},
		},
	}
	if diff := cmp.Diff(want, got, cmp.Comparer(func(x, y netip.AddrPort) bool { return x == y })); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	if next := b.Upstream.Call(b.Upstream.Endpoints[1], source, "x"); len(next.TLS) != 0 {
		t.Errorf("an endpoint without the label is called by TLS: %+v", next.TLS)
	}
}

// TestBehind: what a caller sees of its server's proxy (Envoy docs, %RESPONSE_FLAGS%:
// UC is a connection that ends, UF one that does not come about).
func TestBehind(t *testing.T) {
	b := caller(t).Follow(get("shop", "/old"))[0]
	for _, test := range []struct {
		server   string
		endpoint int
		want     string
	}{
		{"filter_chains: [{filter_chain_match: {transport_protocol: tls}}]", 1, "refused 503 UC"}, // STRICT, and plaintext comes
		{"filter_chains: [{filter_chain_match: {transport_protocol: raw_buffer}}]", 0, "refused 503 UF"},
		{manage(""), 0, "refused 503 UF"}, // TLS is taken for HTTP
		{manage(rules("DENY", "{any: true}", "{any: true}")), 1, "refused 403"},
		{manage(""), 1, "refused 404"},
	} {
		server := New(Messages{
			Listeners: []*listenerv3.Listener{listen(t, "- name: envoy.filters.listener.original_dst\ntraffic_direction: INBOUND\n"+test.server)},
			Routes:    []*routev3.RouteConfiguration{{Name: "edge"}},
		})
		to := b.Upstream.Endpoints[test.endpoint]
		there := server.Follow(b.Upstream.Call(to, netip.AddrPort{}, "x"))[0]
		o := b.Outcome.Behind(there, b.Upstream, to)
		if got := strings.Join(strings.Fields(o.Fate.String()+" "+status(o.Status)+" "+o.Flag), " "); got != test.want {
			t.Errorf("%s, endpoint %d: %s, want %s", test.server, test.endpoint, got, test.want)
		}
	}
}
