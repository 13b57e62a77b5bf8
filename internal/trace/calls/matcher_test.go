package calls

import (
	"testing"

	_ "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/common_inputs/network/v3"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
)

// TestMatcherTree: address, port and protocol lead to a chain by name, as istiod
// writes it for waypoints (Envoy docs: Listener.filter_chain_matcher; xDS docs:
// MatcherTree, IPMatcher: the longest range first, on_no_match after all).
func TestMatcherTree(t *testing.T) {
	const input = "{name: in, typed_config: {'@type': type.googleapis.com/envoy.extensions.matching.common_inputs.network.v3."
	to := func(chain string) string {
		return "{action: {name: " + chain + ", typed_config: {'@type': type.googleapis.com/google.protobuf.StringValue, value: " + chain + "}}}"
	}
	l := listen(t, `- name: envoy.filters.listener.original_dst
traffic_direction: INBOUND
filter_chains: [{name: http}, {name: tcp}, {name: net}, {name: rest}]
filter_chain_matcher:
  matcher_tree:
    input: `+input+`DestinationIPInput}}
    custom_match:
      name: ip
      typed_config:
        '@type': type.googleapis.com/xds.type.matcher.v3.IPMatcher
        range_matchers:
        - {ranges: [{address_prefix: 10.0.0.0, prefix_len: 8}], on_match: `+to("net")+`}
        - ranges: [{address_prefix: 10.1.0.1, prefix_len: 32}]
          on_match:
            matcher:
              matcher_tree:
                input: `+input+`DestinationPortInput}}
                exact_match_map:
                  map:
                    '80':
                      matcher:
                        matcher_tree: {input: `+input+`ApplicationProtocolInput}}, exact_match_map: {map: {"'http/1.1'": `+to("http")+`}}}
                        on_no_match: `+to("tcp")+`
  on_no_match: `+to("rest"))
	p := New(Messages{Listeners: []*listenerv3.Listener{l}})
	for _, test := range []struct {
		to       string
		protocol Protocol
		want     string
	}{
		{"10.1.0.1:80", HTTP1, "http"},
		{"10.1.0.1:80", TCP, "tcp"},
		{"10.1.0.1:81", TCP, "net"}, // a nested tree without a match is none
		{"10.2.0.1:80", HTTP1, "net"},
		{"192.0.2.1:80", HTTP1, "rest"},
	} {
		b := p.Follow(plain(connect(test.to, "10.9.0.1:1", ""), test.protocol))[0]
		if s := b.At(Chain); s == nil || s.Name != test.want {
			t.Errorf("%s %s: %+v, want %s", test.to, test.protocol, b, test.want)
		}
	}
}
