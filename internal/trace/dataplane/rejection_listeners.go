package dataplane

import (
	"slices"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// alwaysChecked returns the listeners that Envoy can reject even without a Risk: those that match server names,
// and those with a wildcard address, which can conflict with the proxy's own listeners.
func (m *messageLists) alwaysChecked(listeners []*listenerv3.Listener) []*listenerv3.Listener {
	if edits.NoShortcuts {
		return listeners
	}
	return xdslist.Convert(&m.checked, listeners, func(segment []*listenerv3.Listener) (kept []*listenerv3.Listener) {
		for _, l := range segment {
			address := l.GetAddress().GetSocketAddress().GetAddress()
			isWildcard := address == mesh.UnspecifiedIPv4 || address == mesh.UnspecifiedIPv6
			if isWildcard || slices.ContainsFunc(l.GetFilterChains(), matchesSNI) {
				kept = append(kept, l)
			}
		}
		return kept
	})
}

func matchesSNI(c *listenerv3.FilterChain) bool {
	return len(c.GetFilterChainMatch().GetServerNames()) > 0
}
