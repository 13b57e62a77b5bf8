package calls

import (
	"slices"
	"strings"
	"testing"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
)

// TestWitnesses: each route that any call can take has a witness that takes it, and
// each way into a listener.
func TestWitnesses(t *testing.T) {
	p := New(Messages{
		Listeners: []*listenerv3.Listener{listen(t, manage("")+`
- {name: names, filter_chain_match: {server_names: ['*.example']}}
- {name: tls, filter_chain_match: {transport_protocol: tls, application_protocols: [h2, x]}}`)},
		Routes: []*routev3.RouteConfiguration{message(t, `
name: edge
virtual_hosts:
- name: one
  domains: ['*.one', 'one.*']
  routes:
  - {name: exact, match: {path: /a}, route: {cluster: c}}
  - {name: below, match: {path_separated_prefix: /a}, route: {cluster: c}}
  - {name: dead, match: {prefix: /a/b}, route: {cluster: c}}
  - {name: letters, match: {prefix: /a}, route: {cluster: c}}
  - {name: pattern, match: {safe_regex: {regex: '/v[2-9]+/(users|groups)/\d{3,}(/.*)?'}}, route: {cluster: c}}
  - {name: header, match: {prefix: /, headers: [{name: h, string_match: {safe_regex: {regex: 'x+[^a]'}}}, {name: gone, present_match: true, invert_match: true}]}, route: {cluster: c}}
  - {name: query, match: {prefix: /, query_parameters: [{name: q, string_match: {prefix: z}}, {name: r}]}, route: {cluster: c}}
  - {name: method, match: {prefix: /, headers: [{name: ':method', string_match: {exact: PUT}}]}, route: {cluster: c}}
  - {name: grpc, match: {prefix: /, grpc: {}}, route: {cluster: c}}
  - {name: rest, match: {prefix: /}, route: {cluster: c}}
- {name: two, domains: ['*'], routes: [{name: any, match: {prefix: /}, route: {cluster: c}}]}`, &routev3.RouteConfiguration{})},
	})
	reached, hosts := map[string]int{}, map[string]int{}
	for call := range p.Witnesses() {
		for _, b := range p.Follow(call) {
			for _, s := range b.Steps {
				if s.Stage == Route || s.Stage == Chain {
					reached[s.Name]++
				}
			}
		}
		hosts[call.Authority]++
	}
	for name := range strings.FieldsSeq("exact below letters pattern header query method grpc rest any names tls") {
		if reached[name] == 0 {
			t.Errorf("no witness takes %s", name)
		}
	}
	if reached["dead"] > 0 {
		t.Error("a route behind another one is reached")
	}
	for _, host := range []string{"x.one", "one.x"} {
		if hosts[host] == 0 {
			t.Errorf("no witness calls %s", host)
		}
	}
	for range p.Witnesses() {
		break // whoever has seen enough may stop
	}
	if n := len(slices.Collect(p.Witnesses())); n > 100 {
		t.Errorf("%d witnesses for 15 routes and chains", n)
	}
}

// Envoy rejects a Host header with a slash, so the routes must be probed with another domain.
func TestWitnessesUseValidHosts(t *testing.T) {
	p := New(Messages{
		Listeners: []*listenerv3.Listener{listen(t, manage(""))},
		Routes: []*routev3.RouteConfiguration{message(t, `
name: edge
virtual_hosts:
- name: external
  domains: [198.51.100.0/24, api.example]
  routes:
  - {name: first, match: {path: /a}, route: {cluster: a}}
  - {name: second, match: {path: /b}, route: {cluster: b}}`, &routev3.RouteConfiguration{})},
	})
	reached := map[string]bool{}
	for call := range p.Witnesses() {
		if strings.Contains(call.Authority, "/") {
			t.Errorf("a witness has the invalid host %q", call.Authority)
		}
		for _, step := range p.Follow(call)[0].Steps {
			if step.Stage == Route {
				reached[step.Name] = true
			}
		}
	}
	if !reached["first"] || !reached["second"] {
		t.Errorf("witnesses reach the routes %v, want first and second", reached)
	}
}
