package calls

import (
	"slices"
	"strings"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"

	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// serverNameIndex has the positions of a listener's filter chains. A listener can have a chain for each external TLS host.
type serverNameIndex struct {
	byKey  map[string][]int // see serverNameKeys
	others []int            // without keys
}

// serverNameKeys returns the lowercase server names of a chain, with ".example.com" for "*.example.com". It returns nil if the chain can
// affect a connection with any name. That includes a chain that matches a destination, because Envoy tests the destination first.
func (c *chain) serverNameKeys() []string {
	if c.names == nil {
		c.names = new(serverNameKeysOf(c.message.GetFilterChainMatch()))
	}
	return *c.names
}

func serverNameKeysOf(match *listenerv3.FilterChainMatch) (keys []string) {
	if match.GetDestinationPort() != nil || len(match.GetPrefixRanges()) > 0 {
		return nil
	}
	for _, name := range match.GetServerNames() {
		key, isWildcard := strings.CutPrefix(strings.ToLower(name), "*")
		if isWildcard && !strings.HasPrefix(key, ".") {
			return nil
		}
		keys = append(keys, key)
	}
	return keys
}

func indexServerNames(chains []*chain) *serverNameIndex {
	x := &serverNameIndex{byKey: make(map[string][]int, len(chains))}
	for position, c := range chains {
		keys := c.serverNameKeys()
		if keys == nil {
			x.others = append(x.others, position)
		}
		for _, key := range keys {
			x.byKey[key] = append(x.byKey[key], position)
		}
	}
	return x
}

func (x *serverNameIndex) positionsFor(name string) []int {
	positions := slices.Concat(x.byKey[name], x.others)
	for i := range len(name) {
		if name[i] == '.' {
			positions = append(positions, x.byKey[name[i:]]...)
		}
	}
	slices.Sort(positions)
	return slices.Compact(positions)
}

// maxUnindexedLookups spares most listeners an index. Each namespace can have its own listener, which is searched for only a few names.
const maxUnindexedLookups = 16

// chainsForName returns the filter chains, in order, that can affect the choice for a lowercase server name.
func (l *listener) chainsForName(name string) []*chain {
	if len(l.chains) <= 1 {
		return l.chains
	}
	l.lookups++
	if l.lookups <= maxUnindexedLookups {
		return searchServerNames(l.chains, name)
	}
	if l.serverNames == nil {
		l.serverNames = indexServerNames(l.chains)
	}
	if len(l.serverNames.byKey) == 0 {
		return l.chains
	}
	return xdslist.At(l.chains, l.serverNames.positionsFor(name))
}

func searchServerNames(chains []*chain, name string) (found []*chain) {
	mayMatch := func(key string) bool { return strings.HasSuffix(name, key) }
	for _, c := range chains {
		if keys := c.serverNameKeys(); keys == nil || slices.ContainsFunc(keys, mayMatch) {
			found = append(found, c)
		}
	}
	return found
}
