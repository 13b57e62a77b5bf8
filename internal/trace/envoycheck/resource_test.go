package envoycheck

import (
	"testing"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

func TestSharedChainsGiveTheResultOfTheCompleteListener(t *testing.T) {
	type match = listenerv3.FilterChainMatch
	chains := []*listenerv3.FilterChain{
		{},
		{FilterChainMatch: &match{ServerNames: []string{"a.example"}}},
		{FilterChainMatch: &match{ServerNames: []string{"A.example"}, TransportProtocol: "tls"}},
		{FilterChainMatch: &match{DestinationPort: wrapperspb.UInt32(70_000)}}, // violates the API
		{FilterChainMatch: &match{PrefixRanges: []*corev3.CidrRange{{AddressPrefix: "no address"}}}},
	}
	var checker Checker
	accepted := 0
	for _, timeout := range []*durationpb.Duration{nil, {Seconds: -1}} {
		for _, first := range chains {
			for _, second := range chains {
				listener := &listenerv3.Listener{ListenerFiltersTimeout: timeout, FilterChains: []*listenerv3.FilterChain{first, second}}
				want := new(Checker).inspect(listener).problem
				if want == nil {
					accepted++
				} else {
					want.Undecodable = listener.Validate() != nil
				}
				if difference := cmp.Diff(want, checker.Check(listener, 0, nil)); difference != "" {
					t.Errorf("%v (-complete +by chain):\n%s", listener, difference)
				}
			}
		}
	}
	if want := 3 * 2; accepted != want { // two different chains of the first three, without the negative timeout
		t.Errorf("%d listeners are accepted, want %d", accepted, want)
	}
}
