package envoy

import (
	"slices"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/proto"
)

// WithoutWorkloadNames returns a listener or a filter chain without the tracing tags and operation
// names that identify one workload. It returns other messages unchanged, and never modifies m.
func WithoutWorkloadNames(m proto.Message) proto.Message {
	var chains []*listenerv3.FilterChain
	switch original := m.(type) {
	case *listenerv3.Listener:
		listener := proto.CloneOf(original)
		m, chains = listener, append(slices.Clone(listener.GetFilterChains()), listener.GetDefaultFilterChain())
	case *listenerv3.FilterChain:
		chain := proto.CloneOf(original)
		m, chains = chain, []*listenerv3.FilterChain{chain}
	}
	for _, chain := range chains {
		for i, manager := range ConnectionManagers(chain) {
			chain.Filters[i], _ = withoutOwnValues(chain.Filters[i], manager, nil)
		}
	}
	return m
}
