package envoycheck

import (
	"strings"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	_ "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/cors/v3"
	_ "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"sigs.k8s.io/yaml"
)

func TestCheck(t *testing.T) {
	const (
		typed  = `typed_config: {"@type": type.googleapis.com/envoy.`
		router = `{name: router, ` + typed + `extensions.filters.http.router.v3.Router}}`
		cors   = `{name: cors, ` + typed + `extensions.filters.http.cors.v3.Cors}}`
	)
	manager := func(fields string) string {
		return `filter_chains: [{filters: [{name: http, ` + typed + `extensions.filters.network.http_connection_manager.v3.` +
			`HttpConnectionManager, stat_prefix: s, route_config: {}, ` + fields + `}}]}]`
	}
	zipkin := func(cluster string) string {
		return manager(`tracing: {provider: {name: z, ` + typed + `config.trace.v3.ZipkinConfig, collector_endpoint: /, ` +
			`collector_cluster: "` + cluster + `"}}}`)
	}
	chains := func(a, b string) string {
		return `filter_chains: [{filter_chain_match: {server_names: [` + a + `]}}, {filter_chain_match: {server_names: [` + b + `]}}]`
	}
	regex := func(pattern string) string {
		return `virtual_hosts: [{name: a, domains: [a], routes: [{match: {safe_regex: {regex: "` + pattern + `"}}, route: {cluster: c}}]}]`
	}
	header := func(name, value string) string {
		return `request_headers_to_add: [{header: {key: "` + name + `", value: "` + value + `"}}]`
	}
	limit := func(interval string) string {
		return manager(`http_filters: [{name: limit, ` + typed + `extensions.filters.http.local_ratelimit.v3.LocalRateLimit, stat_prefix: s, ` +
			`token_bucket: {max_tokens: 1, fill_interval: ` + interval + `}}},` + router + `]`)
	}
	cluster := func(kind string, addresses ...string) string {
		for i, address := range addresses {
			addresses[i] = `{endpoint: {address: {socket_address: {address: "` + address + `", port_value: 80}}}}`
		}
		return `{name: c, type: ` + kind + `, load_assignment: {cluster_name: c, endpoints: [{lb_endpoints: [` +
			strings.Join(addresses, ",") + `]}]}}`
	}
	listener, routes := &listenerv3.Listener{}, &routev3.RouteConfiguration{}
	var checker Checker
	for _, c := range []struct {
		into       proto.Message
		yaml, want string
	}{
		{listener, manager(`http_filters: [` + cors + `,` + router + `]`), ""},
		{listener, manager(`http_filters: [` + router + `,` + cors + `]`), "cors follows the terminal filter router"},
		{listener, manager(`http_filters: [` + cors + `]`), "not a terminal filter"},
		{listener, manager(`max_request_headers_kb: 9000`), "MaxRequestHeadersKb"},
		{listener, zipkin("outbound|1||present"), ""},
		{listener, zipkin("zipkin"), ""},
		{listener, zipkin("outbound|1||absent"), "is missing"},
		{listener, chains(`a.com`, `"*.com"`), ""},
		{listener, chains(`a.com, b.com`, `B.com`), "appears twice"},
		{listener, chains(``, ``), "same match"},
		{listener, chains(``, `"*-dev.a.com"`), "partial wildcard"},
		{routes, regex(`/a/.*`), ""},
		{routes, regex(`/(?!a).*`), "not a valid RE2"},
		{routes, `virtual_hosts: [{name: a, domains: [a]}, {name: b, domains: [A]}]`, "appears twice"},
		{routes, `request_headers_to_add: [{header: {key: a, value: "5%% at %START_TIME(%s)%"}}]`, ""},
		{routes, `request_headers_to_add: [{header: {key: a, value: "a%20b%20c"}}]`, "not escaped"},
		{routes, `request_headers_to_add: [{header: {key: a, value: "%CLIENT_IP%"}}]`, "not an Envoy command operator"},
		{listener, manager(`http_filters: [{name: envoy.lua},` + router + `]`), "no typed_config"},
		{listener, manager(`http_filters: [{name: envoy.lua, is_optional: true},` + router + `]`), ""},
		{listener, `filter_chains: [{filters: [` + router + `]}]`, "accepts only network filters"},
		{routes, header("a", "%RESPONSE_FLAG%"), "did you mean RESPONSE_FLAGS?"},
		{routes, header("a", "%UPSTREAM_HOTS%"), "did you mean UPSTREAM_HOST?"},
		{routes, header("a", "%RESPONSE_STATUS%"), "did you mean RESPONSE_CODE?"},
		{routes, header("a", "%DOWNSTREAM_REMOTE_IP%"), "did you mean DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT?"},
		{routes, header("a", "%QUERY_PARAMS% %GRPC_STATUS% %DOWNSTREAM_PEER_IP_SAN%"), ""},
		{routes, header("a", "%UPSTREAM_FUTURE_FIELD% %TLS_JA5_FINGERPRINT%"), "not an Envoy command operator"},
		{routes, header("Host", "a"), "header Host cannot be added"},
		{routes, `virtual_hosts: [{name: a, domains: [a], request_headers_to_remove: [":path"]}]`, "header :path cannot be added"},
		{routes, header("x-forwarded-host", "a"), ""},
		{listener, manager(`upgrade_configs: [{upgrade_type: websocket}, {upgrade_type: WebSocket}]`), "appears twice"},
		{listener, manager(`upgrade_configs: [{upgrade_type: websocket}, {upgrade_type: CONNECT}]`), ""},
		{listener, limit("0.049s"), "at least 50ms"},
		{listener, limit("0.05s"), ""},
		{&clusterv3.Cluster{}, cluster("STATIC", "a.example"), "needs IP addresses"},
		{&clusterv3.Cluster{}, cluster("STATIC", "10.0.0.1", "::1"), ""},
		{&clusterv3.Cluster{}, cluster("LOGICAL_DNS", "a.example", "b.example"), "exactly one endpoint"},
		{&clusterv3.Cluster{}, cluster("LOGICAL_DNS", "a.example"), ""},
		{&clusterv3.Cluster{}, cluster("STRICT_DNS", "a.example", "b.example"), ""},
		{&clusterv3.Cluster{}, `{name: c, connect_timeout: 0s}`, "ConnectTimeout"},
	} {
		text, err := yaml.YAMLToJSON([]byte(c.yaml))
		if err == nil {
			err = protojson.Unmarshal(text, c.into)
		}
		if err != nil {
			t.Fatalf("%s: %v", c.yaml, err)
		}
		got := checker.Check(proto.Clone(c.into), 39, func(name string) bool { return name == "outbound|1||present" })
		if (got == nil) != (c.want == "") || got != nil && !strings.Contains(got.Text, c.want) {
			t.Errorf("%s\ngot %+v, want %q", c.yaml, got, c.want)
		}
	}
}
