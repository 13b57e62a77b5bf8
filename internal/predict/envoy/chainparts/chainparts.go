// Package chainparts orders the filter chains of a listener as reports list them.
package chainparts

import (
	"encoding/json"
	"slices"
	"strings"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
)

// Summary describes a chain. Listeners that share the chain can share the values that it points to.
type Summary[T any] struct {
	Chain   *listenerv3.FilterChain
	Match   *string
	Targets []string
	Details T
}

// Sorted summarizes the chains in the listener's order, and sorts them by match and then by targets.
// The match of the default chain is "default".
func Sorted[T any](l *listenerv3.Listener, summarize func(*listenerv3.FilterChain) Summary[T]) []Summary[T] {
	list := make([]Summary[T], 0, len(l.GetFilterChains())+1)
	for _, chain := range l.GetFilterChains() {
		list = append(list, summarize(chain))
	}
	if chain := l.GetDefaultFilterChain(); chain != nil {
		last := summarize(chain)
		last.Match = new("default")
		list = append(list, last)
	}
	slices.SortStableFunc(list, func(x, y Summary[T]) int {
		if order := strings.Compare(*x.Match, *y.Match); order != 0 {
			return order
		}
		return strings.Compare(targetsKey(x.Targets), targetsKey(y.Targets))
	})
	return list
}

// targetsKey orders targets as their JSON text, in which a chain without targets comes last.
func targetsKey(targets []string) string {
	text, _ := json.Marshal(struct {
		To []string `json:"to,omitempty"`
	}{targets})
	return string(text)
}
