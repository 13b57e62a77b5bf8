package calls

import (
	"net/netip"
	"strings"
	"testing"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
)

// connect is a TLS connection: to, from, SNI and protocols.
func connect(to, from, sni string, alpn ...string) Call {
	return Call{
		Via: Inbound, Destination: netip.MustParseAddrPort(to), Source: netip.MustParseAddrPort(from),
		TLS: []TLS{{ServerName: sni, ALPN: alpn}},
	}
}

func plain(c Call, p Protocol) Call {
	c.TLS, c.Protocol = nil, p
	return c
}

// TestFilterChains has the facts of Envoy's tests of the same names in
// test/common/listener_manager/listener_manager_impl_test.cc.
func TestFilterChains(t *testing.T) {
	const home, near = "127.0.0.1:1234", "127.0.0.1:111"
	type fact struct {
		call  Call
		chain string // empty: none
	}
	for name, test := range map[string]struct {
		chains string
		facts  []fact
	}{
		"MultipleFilterChainsWithDestinationPortMatch": {`
- {name: any}
- {name: p8080, filter_chain_match: {destination_port: 8080}}
- {name: p8081, filter_chain_match: {destination_port: 8081}}`, []fact{
			{connect(home, near, ""), "any"},
			{connect("127.0.0.1:8080", near, ""), "p8080"},
			{connect("127.0.0.1:8081", near, ""), "p8081"},
		}},
		"MultipleFilterChainsWithDestinationIPMatch": {`
- {name: any}
- {name: one, filter_chain_match: {prefix_ranges: [{address_prefix: 192.168.0.1, prefix_len: 32}]}}
- {name: net, filter_chain_match: {prefix_ranges: [{address_prefix: 192.168.0.0, prefix_len: 16}]}}`, []fact{
			{connect(home, near, ""), "any"},
			{connect("192.168.0.1:1234", near, ""), "one"},
			{connect("192.168.1.1:1234", near, ""), "net"},
		}},
		"MultipleFilterChainsWithServerNamesMatch": {`
- {name: any}
- {name: exact, filter_chain_match: {server_names: [server1.example.com]}}
- {name: com, filter_chain_match: {server_names: ['*.com']}}`, []fact{
			{connect(home, near, ""), "any"},
			{connect(home, near, "server1.example.com"), "exact"},
			{connect(home, near, "Server1.Example.com"), "exact"},
			{connect(home, near, "server2.example.com"), "com"},
			{connect(home, near, "www.wildcard.com"), "com"},
			{connect(home, near, "com"), "any"},
		}},
		"MultipleFilterChainsWithTransportProtocolMatch": {`
- {name: any}
- {name: tls, filter_chain_match: {transport_protocol: tls}}`, []fact{
			{plain(connect(home, near, ""), TCP), "any"},
			{connect(home, near, ""), "tls"},
		}},
		"MultipleFilterChainsWithApplicationProtocolMatch": {`
- {name: any}
- {name: h2, filter_chain_match: {application_protocols: [dummy, h2]}}`, []fact{
			{connect(home, near, ""), "any"},
			{connect(home, near, "", "h2", "http/1.1"), "h2"},
		}},
		"MultipleFilterChainsWithMultipleRequirementsMatch": {`
- {name: any}
- {name: all, filter_chain_match: {server_names: [www.example.com, server1.example.com], transport_protocol: tls, application_protocols: [dummy, h2]}}`, []fact{
			{connect(home, near, ""), "any"},
			{connect(home, near, "server1.example.com"), ""}, // there is no way back
			{connect(home, near, "", "h2", "http/1.1"), "any"},
			{connect(home, near, "server1.example.com", "h2", "http/1.1"), "all"},
		}},
		"MultipleFilterChainWithSourceTypeMatch": {`
- {name: local, filter_chain_match: {source_type: SAME_IP_OR_LOOPBACK}}
- {name: external, filter_chain_match: {application_protocols: [http/1.1], source_type: EXTERNAL}}
- {name: any, filter_chain_match: {source_type: ANY}}`, []fact{
			{connect(home, near, "", "h2", "http/1.1"), ""},
			{connect(home, near, ""), "local"},
			{connect("8.8.8.8:1234", "4.4.4.4:111", "", "h2", "http/1.1"), "external"},
			{connect("8.8.8.8:1234", "4.4.4.4:111", ""), "any"},
		}},
		"SingleFilterChainWithSourcePortMatch": {`
- {name: p100, filter_chain_match: {source_ports: [100]}}`, []fact{
			{connect(home, "127.0.0.1:100", ""), "p100"},
			{connect("8.8.8.8:1234", "4.4.4.4:101", "", "h2", "http/1.1"), ""},
		}},
		"SingleFilterChainWithSourceIpv6Match": {`
- {name: six, filter_chain_match: {source_prefix_ranges: [{address_prefix: '2001:0db8:85a3:0000:0000:0000:0000:0000', prefix_len: 64}]}}`, []fact{
			{connect(home, "[2001:0db8:85a3:0000:0000:8a2e:0370:7334]:111", ""), "six"},
			{connect(home, "[2001:0db8:85a3:0001:0000:8a2e:0370:7334]:111", ""), ""},
		}},
		// Envoy docs, HTTP inspector: it tells HTTP/1.1 and h2c of plaintext.
		"HTTP inspector": {`
- {name: http, filter_chain_match: {transport_protocol: raw_buffer, application_protocols: [http/1.1, h2c]}}
- {name: tcp, filter_chain_match: {transport_protocol: raw_buffer}}`, []fact{
			{plain(connect(home, near, ""), HTTP1), "http"},
			{plain(connect(home, near, ""), HTTP2), "http"},
			{plain(connect(home, near, ""), TCP), "tcp"},
			{connect(home, near, ""), ""},
		}},
	} {
		l := listen(t, "- name: envoy.filters.listener.original_dst\ntraffic_direction: INBOUND\nfilter_chains:"+test.chains)
		p := New(Messages{Listeners: []*listenerv3.Listener{l}})
		for _, f := range test.facts {
			got := ""
			w := p.Follow(f.call)
			if s := w[0].At(Chain); s != nil {
				got = s.Name
			}
			if got != f.chain || (got == "") != (w[0].Outcome.Flag == "NR") {
				t.Errorf("%s: %v from %v, %+v: chain %q (%+v), want %q", name, f.call.Destination, f.call.Source, f.call.TLS, got, w[0].Outcome, f.chain)
			}
		}
	}
}

// TestInspectorsOff: a listener filter that is off for a port leaves the bytes
// unknown (Envoy docs: ListenerFilter.filter_disabled).
func TestInspectorsOff(t *testing.T) {
	l := listen(t, `filter_chains:
- {name: tls, filter_chain_match: {transport_protocol: tls}}
- {name: raw}`)
	l.ListenerFilters[0].FilterDisabled = message(t, `
or_match: {rules: [{destination_port_range: {start: 80, end: 81}}, {not_match: {any_match: true}}]}`, &listenerv3.ListenerFilterChainMatchPredicate{})
	p := New(Messages{Listeners: []*listenerv3.Listener{l}})
	call := connect("10.0.0.2:80", "10.0.0.1:4000", "a")
	call.Via = Direct
	if got := p.Follow(call)[0].At(Chain).Name; got != "raw" {
		t.Errorf("chain %s, want raw", got)
	}
}

// TestListeners: the address first, then the port, then what takes the rest (Envoy
// docs: Listener.use_original_dst).
func TestListeners(t *testing.T) {
	at := func(name, address, rest string) *listenerv3.Listener {
		host, port, _ := strings.Cut(address, "|")
		return message(t, "{name: "+name+", address: {socket_address: {address: '"+host+"', port_value: "+port+rest+"}", &listenerv3.Listener{})
	}
	p := New(Messages{Listeners: []*listenerv3.Listener{
		at("exact", "10.1.0.1|80", "}}, bind_to_port: false"),
		at("port", "0.0.0.0|80", "}}, bind_to_port: false"),
		at("six", "::|81", "}}, bind_to_port: false"),
		at("both", "::|82", ", ipv4_compat: true}}, bind_to_port: false"),
		at("udp", "0.0.0.0|53", ", protocol: UDP}}"),
		at("rest", "0.0.0.0|15001", "}}, use_original_dst: true"),
		at("own", "0.0.0.0|15021", "}}"),
	}})
	for _, test := range []struct {
		to   string
		via  Via
		want string
	}{
		{"10.1.0.1:80", Outbound, "exact"},
		{"10.1.0.2:80", Outbound, "port"},
		{"[fd00::1]:80", Outbound, "rest"},
		{"[fd00::1]:81", Outbound, "six"},
		{"10.1.0.1:81", Outbound, "rest"},
		{"10.1.0.1:82", Outbound, "both"},
		{"10.1.0.1:53", Outbound, "rest"},
		{"10.1.0.1:99", Outbound, "rest"},
		{"10.1.0.1:80", Direct, ""}, // it has no port of its own
		{"10.1.0.1:15021", Direct, "own"},
	} {
		w := p.Follow(Call{Via: test.via, Destination: netip.MustParseAddrPort(test.to)})
		if got := w[0].Steps[0].Name; got != test.want || (got == "") != (w[0].Outcome.Fate == NotReached) {
			t.Errorf("%s: %q, want %q", test.to, got, test.want)
		}
	}
}
