package calls

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"
)

// FuzzFollow: whatever messages and calls come, a walk ends, and its shares add up.
func FuzzFollow(f *testing.F) {
	bytes := func(m proto.Message) []byte {
		b, err := proto.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		return b
	}
	tls := secured(f, rules("DENY", "{any: true}", "{authenticated: {principal_name: {exact: foo}}}"))
	tls.Listeners[0].FilterChains[0].FilterChainMatch = &listenerv3.FilterChainMatch{ServerNames: []string{"*.a"}}
	f.Add(bytes(tls.Listeners[0]), bytes(tls.Routes[0]), bytes(tls.Clusters[0]), "x.a", "/a?b=c", "authorization", token("{}"), byte(1))
	f.Add(bytes(listen(f, manage(""))), bytes(message(f, `
name: edge
virtual_hosts:
- {name: a, domains: ['*.a', 'a*'], routes: [{match: {safe_regex: {regex: '/(a+)+'}, headers: [{name: h, range_match: {end: 4}}]}, redirect: {prefix_rewrite: /}}]}
- {name: b, domains: ['*'], routes: [{match: {prefix: /, runtime_fraction: {default_value: {numerator: 3}}}, route: {cluster: here, regex_rewrite: {pattern: {regex: '/(.)'}, substitution: '\1'}}}]}`, &routev3.RouteConfiguration{})),
		bytes(message(f, "name: here"+here, &clusterv3.Cluster{})), "[::1]:80", "/%2e%2e//a#", "h", "3", byte(2))
	f.Fuzz(func(t *testing.T, listener, routes, cluster []byte, authority, path, header, value string, kind byte) {
		l, rc, c := &listenerv3.Listener{}, &routev3.RouteConfiguration{}, &clusterv3.Cluster{}
		if proto.Unmarshal(listener, l) != nil || proto.Unmarshal(routes, rc) != nil || proto.Unmarshal(cluster, c) != nil {
			t.Skip()
		}
		call := Call{
			Via: Via(kind % 3), Protocol: Protocol(kind / 3 % 3), Destination: netip.MustParseAddrPort("10.0.0.2:80"),
			Authority: authority, Path: path, Header: map[string][]string{header: {value}},
		}
		if kind&1 != 0 {
			call.TLS = []TLS{{ServerName: authority, ALPN: []string{value}, Certificate: true, Identity: value}}
		}
		w := New(Messages{Listeners: []*listenerv3.Listener{l}, Routes: []*routev3.RouteConfiguration{rc}, Clusters: []*clusterv3.Cluster{c}}).Follow(call)
		sum := 0.0
		for _, b := range w {
			sum += b.Share
			if b.Upstream != nil {
				for _, e := range b.Upstream.Endpoints {
					b.Upstream.Call(e, netip.AddrPort{}, "")
				}
			}
		}
		if sum < 0.999 || sum > 1.001 {
			t.Errorf("shares add up to %v: %+v", sum, w)
		}
		w.Worst()
	})
}

// TestHostile: what would take long is refused or still quick.
func TestHostile(t *testing.T) {
	rc := &routev3.RouteConfiguration{Name: "edge", VirtualHosts: []*routev3.VirtualHost{{Domains: []string{"*"}}}}
	for range 10_000 {
		rc.VirtualHosts[0].Routes = append(rc.VirtualHosts[0].Routes, message(t, "{match: {safe_regex: {regex: '/(a|aa)+b'}}, direct_response: {status: 200}}", &routev3.Route{}))
	}
	rc.VirtualHosts[0].Routes = append(rc.VirtualHosts[0].Routes, message(t, "{match: {safe_regex: {regex: '/((a{100}){100}){100}'}}, direct_response: {status: 200}}", &routev3.Route{}))
	p := New(Messages{Listeners: []*listenerv3.Listener{listen(t, manage(""))}, Routes: []*routev3.RouteConfiguration{rc}})
	begun := time.Now()
	if got := ends(p.Follow(get("a", "/"+strings.Repeat("a", 100)))); got != "not judged" {
		t.Errorf("%s: an expression that Envoy refuses is judged", got)
	}
	if took := time.Since(begun); took > 30*time.Second {
		t.Errorf("took %v", took)
	}
}
