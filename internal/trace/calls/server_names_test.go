package calls

import (
	"slices"
	"testing"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
)

func TestServerNameLookupKeepsTheBestChains(t *testing.T) {
	message := &listenerv3.Listener{}
	for _, names := range [][]string{{"a.example.com"}, {"*.example.com", "b.example.com"}, {"*.com"}, nil, {"*.A.example.com"}, {"*"}} {
		match := &listenerv3.FilterChainMatch{ServerNames: names}
		message.FilterChains = append(message.FilterChains, &listenerv3.FilterChain{FilterChainMatch: match})
	}
	for _, name := range []string{"", "com", "example.com", "a.example.com", "b.example.com", "ba.example.com", "x.y.a.example.com", "a.org"} {
		l := newListener(message)
		bestOf := func(chains []*chain) []*chain {
			return bestChains(chains, criteria[:destinationCriteria], connection{serverName: name})
		}
		for lookup := range maxUnindexedLookups + 1 {
			if !slices.Equal(bestOf(l.chainsForName(name)), bestOf(l.chains)) {
				t.Errorf("lookup %d of %q selects other chains than a search of all", lookup, name)
			}
		}
	}
}
