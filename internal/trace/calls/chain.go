package calls

import (
	"net/netip"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
)

// connection is what is known of a connection when its filter chain is chosen.
type connection struct {
	source, destination netip.AddrPort
	transport           string // tls or raw_buffer
	serverName          string // lower case
	protocols           []string
	state               map[string]string
}

// inspect runs the listener filters: without them a connection is raw bytes
// (Envoy source/extensions/filters/listener/tls_inspector and http_inspector).
func (l *listener) inspect(c *Call) connection {
	seen := connection{source: c.Source, destination: c.Destination, transport: "raw_buffer", state: c.filterState()}
	port := c.Destination.Port()
	switch {
	case c.ProxyHeader != nil && l.proxyProtocol(port) == nil: // the inspectors see only that header
	case len(c.TLS) > 0:
		if l.has("tls_inspector", port) {
			seen.transport = "tls"
			seen.serverName, seen.protocols = strings.ToLower(c.TLS[0].ServerName), c.TLS[0].ALPN
		}
	case c.Protocol != TCP && l.has("http_inspector", port):
		seen.protocols = []string{"http/1.1"}
		if c.Protocol == HTTP2 {
			seen.protocols = []string{"h2c"}
		}
	}
	return seen
}

// choose finds the filter chain and its place; nil: none fits. problem names what
// of the listener cannot be judged.
func (l *listener) choose(c connection) (found *chain, index int, problem string) {
	if tree := l.message.GetFilterChainMatcher(); tree != nil {
		if l.ranges == nil {
			l.ranges = addressRanges{}
		}
		name, ok, problem := evaluate(tree, new(c), l.ranges)
		if problem != "" {
			return nil, 0, problem
		}
		if ok {
			if i := slices.IndexFunc(l.chains, func(c *chain) bool { return c.message.GetName() == name }); i >= 0 {
				return l.chains[i], i, ""
			}
			return nil, 0, "" // Envoy closes the connection
		}
		return l.other, len(l.chains), ""
	}
	left := bestChains(l.chainsFor(c), criteria[destinationCriteria:], c)
	if len(left) == 0 {
		return l.other, len(l.chains), ""
	}
	return left[0], slices.Index(l.chains, left[0]), ""
}

// destinationCriteria is the number of leading criteria that read only the destination and the server name.
const destinationCriteria = 3

// destinationChains are the filter chains that those criteria leave.
type destinationChains struct {
	destination netip.AddrPort
	serverName  string
	chains      []*chain
}

// chainsFor keeps its last result. A listener has a chain for each external TLS host, and is asked for one client after another.
func (l *listener) chainsFor(c connection) []*chain {
	known := l.last.chains != nil && l.last.destination == c.destination && l.last.serverName == c.serverName
	if !known {
		l.last = destinationChains{c.destination, c.serverName, bestChains(l.chainsForName(c.serverName), criteria[:destinationCriteria], c)}
	}
	return l.last.chains
}

func bestChains(chains []*chain, by []func(*listenerv3.FilterChainMatch, connection) int, c connection) []*chain {
	for _, criterion := range by {
		chains = best(chains, func(m *listenerv3.FilterChainMatch) int { return criterion(m, c) })
	}
	return chains
}

// best keeps the chains that fit best: rank is 0 for those without the criterion,
// more the closer they fit, and less than 0 for those that do not fit. There is no
// way back: whoever is best here and fails later leaves the default chain.
func best(chains []*chain, rank func(*listenerv3.FilterChainMatch) int) (out []*chain) {
	highest := 0
	start := 0 // while the best chains are adjacent, out is a part of chains and nothing is allocated
	for i, c := range chains {
		switch r := rank(c.message.GetFilterChainMatch()); {
		case r < highest:
		case r > highest || len(out) == 0:
			highest, start, out = r, i, chains[i:i+1:i+1]
		case start+len(out) == i:
			out = chains[start : i+1 : i+1]
		default:
			out = append(out, c)
		}
	}
	return out
}

// criteria are in Envoy's order (source/common/listener_manager/filter_chain_manager_impl.cc).
var criteria = []func(*listenerv3.FilterChainMatch, connection) int{
	func(m *listenerv3.FilterChainMatch, c connection) int {
		return fits(m.GetDestinationPort() != nil, m.GetDestinationPort().GetValue() == uint32(c.destination.Port()))
	},
	func(m *listenerv3.FilterChainMatch, c connection) int {
		return longestPrefix(m.GetPrefixRanges(), c.destination.Addr())
	},
	func(m *listenerv3.FilterChainMatch, c connection) int {
		return serverName(m.GetServerNames(), c.serverName)
	},
	func(m *listenerv3.FilterChainMatch, c connection) int {
		return fits(m.GetTransportProtocol() != "", m.GetTransportProtocol() == c.transport)
	},
	func(m *listenerv3.FilterChainMatch, c connection) int {
		return firstProtocol(m.GetApplicationProtocols(), c.protocols)
	},
	func(m *listenerv3.FilterChainMatch, c connection) int {
		return longestPrefix(m.GetDirectSourcePrefixRanges(), c.source.Addr())
	},
	func(m *listenerv3.FilterChainMatch, c connection) int {
		local := c.source.Addr().IsLoopback() || c.source.Addr().IsValid() && c.source.Addr() == c.destination.Addr()
		return fits(m.GetSourceType() != listenerv3.FilterChainMatch_ANY, local == (m.GetSourceType() == listenerv3.FilterChainMatch_SAME_IP_OR_LOOPBACK))
	},
	func(m *listenerv3.FilterChainMatch, c connection) int {
		return longestPrefix(m.GetSourcePrefixRanges(), c.source.Addr())
	},
	func(m *listenerv3.FilterChainMatch, c connection) int {
		return fits(len(m.GetSourcePorts()) > 0, slices.Contains(m.GetSourcePorts(), uint32(c.source.Port())))
	},
}

// fits is the rank of a criterion that holds or does not.
func fits(set, holds bool) int {
	switch {
	case !set:
		return 0
	case holds:
		return 1
	}
	return -1
}

// longestPrefix ranks by the bits of the longest range that the address is in.
func longestPrefix(ranges []*corev3.CidrRange, a netip.Addr) int {
	if len(ranges) == 0 {
		return 0
	}
	longest := -1
	for _, r := range ranges {
		if inRange(r, a) {
			longest = max(longest, int(r.GetPrefixLen().GetValue())+1)
		}
	}
	return longest
}

func inRange(r *corev3.CidrRange, a netip.Addr) bool {
	prefix, err := netip.ParseAddr(r.GetAddressPrefix())
	if err != nil || !a.IsValid() {
		return false
	}
	return netip.PrefixFrom(prefix.Unmap(), int(r.GetPrefixLen().GetValue())).Masked().Contains(a.Unmap())
}

// serverName ranks exact names before wildcards, and those by length. "*.a.b"
// stands for all names below a.b.
func serverName(names []string, sni string) int {
	if len(names) == 0 {
		return 0
	}
	rank := -1
	for _, name := range names {
		suffix, wildcard := strings.CutPrefix(name, "*")
		switch {
		case len(name) == len(sni) && strings.EqualFold(name, sni) && strings.ToLower(name) == sni: // the first two tests are faster
			return 1 << 16
		case wildcard && strings.HasPrefix(suffix, ".") && len(sni) > len(suffix) && strings.HasSuffix(sni, strings.ToLower(suffix)):
			rank = max(rank, len(suffix))
		}
	}
	return rank
}

// firstProtocol ranks by the place in the client's list: its first counts most.
func firstProtocol(accepted, offered []string) int {
	if len(accepted) == 0 {
		return 0
	}
	for i, p := range offered {
		if slices.Contains(accepted, p) {
			return len(offered) - i
		}
	}
	return -1
}
