package calls

import (
	"math"
	"net/netip"
	"strings"
	"testing"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"sigs.k8s.io/yaml"
)

// message reads a message of Envoy's from YAML.
func message[M proto.Message](t testing.TB, text string, m M) M {
	t.Helper()
	json, err := yaml.YAMLToJSON([]byte(text))
	if err == nil {
		err = protojson.Unmarshal(json, m)
	}
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return m
}

// listen is a listener on port 80 with the given filter chains.
func listen(t testing.TB, chains string) *listenerv3.Listener {
	t.Helper()
	return message(t, `
name: edge
address: {socket_address: {address: 0.0.0.0, port_value: 80}}
listener_filters:
- name: envoy.filters.listener.tls_inspector
- name: envoy.filters.listener.http_inspector
`+chains, &listenerv3.Listener{})
}

// manage is a connection manager whose routes are named edge; filters come before the router.
func manage(filters string) string {
	return `
filter_chains:
- filters:
  - name: envoy.filters.network.http_connection_manager
    typed_config:
      "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
      normalize_path: true
      rds: {route_config_name: edge}
      http_filters:` + strings.ReplaceAll(filters, "\n", "\n      ") + `
      - name: envoy.filters.http.router
`
}

func get(authority, path string, headers ...string) Call {
	c := Call{
		Via: Direct, Source: netip.MustParseAddrPort("10.0.0.1:4000"), Destination: netip.MustParseAddrPort("10.0.0.2:80"),
		Protocol: HTTP1, Authority: authority, Path: path, Header: map[string][]string{},
	}
	for i := 0; i < len(headers); i += 2 {
		if headers[i] == ":method" {
			c.Method = headers[i+1]
			continue
		}
		c.Header.Add(headers[i], headers[i+1])
	}
	return c
}

// ends writes the outcomes of a walk, in its order: cluster, or status and flag.
func ends(w Walk) string {
	var out []string
	sum := 0.0
	for _, b := range w {
		sum += b.Share
		o := b.Outcome
		word := o.Cluster
		if o.Status != 0 || o.Cluster == "" {
			word = strings.TrimSpace(strings.Join([]string{o.Fate.String(), status(o.Status), o.Flag, o.Location}, " "))
			word = strings.Join(strings.Fields(word), " ")
		}
		if b.Share != 1 {
			word += " " + status(int(math.Round(b.Share*100))) + "%"
		}
		out = append(out, word)
	}
	if math.Abs(sum-1) > 1e-9 {
		out = append(out, "shares do not add up to 1")
	}
	return strings.Join(out, ", ")
}

func status(n int) string {
	if n == 0 {
		return ""
	}
	return strings.TrimLeft(string([]byte{byte('0' + n/100%10), byte('0' + n/10%10), byte('0' + n%10)}), "0")
}

type routeCase struct {
	call Call
	want string
}

// testRoutes asks for the outcomes on a route configuration. Its clusters are not
// there: the outcome names them all the same.
func testRoutes(t *testing.T, routes string, cases []routeCase) {
	t.Helper()
	p := New(Messages{
		Listeners: []*listenerv3.Listener{listen(t, manage(""))},
		Routes:    []*routev3.RouteConfiguration{message(t, "name: edge\n"+routes, &routev3.RouteConfiguration{})},
	})
	for _, c := range cases {
		w := p.Follow(c.call)
		for i := range w {
			if w[i].Outcome.Flag == "NC" {
				w[i].Outcome.Status = 0
			}
		}
		if got := ends(w); got != c.want {
			t.Errorf("%s %s %v: %s, want %s", c.call.Authority, c.call.Path, c.call.Header, got, c.want)
		}
	}
}
