package chainparts

import (
	"slices"
	"strings"
	"testing"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
)

func TestSortedOrdersByMatchAndThenByTargets(t *testing.T) {
	l := &listenerv3.Listener{ // each name has a match and its targets
		FilterChains:       []*listenerv3.FilterChain{{Name: "sni:a"}, {Name: "sni:a y"}, {Name: "app:h2 z"}, {Name: "sni:a x"}},
		DefaultFilterChain: &listenerv3.FilterChain{Name: "unused w"},
	}
	summarize := func(chain *listenerv3.FilterChain) Summary[struct{}] {
		words := strings.Fields(chain.GetName())
		return Summary[struct{}]{Match: &words[0], Targets: words[1:]}
	}
	var got []string
	for _, summary := range Sorted(l, summarize) {
		got = append(got, *summary.Match+">"+strings.Join(summary.Targets, ","))
	}
	if want := []string{"app:h2>z", "default>w", "sni:a>x", "sni:a>y", "sni:a>"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
