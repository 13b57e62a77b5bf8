package calls

import (
	"net/netip"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	proxyprotocolv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/listener/proxy_protocol/v3"
)

// listener is one with what the walk needs decoded.
type listener struct {
	message *listenerv3.Listener
	chains  []*chain
	other   *chain // the default; nil: none

	proxying    []*listenerv3.ListenerFilter // the PROXY protocol filters
	addresses   []netip.AddrPort
	entries     []*listenerAddress // one for each address
	ranges      addressRanges
	last        destinationChains // see chainsFor
	targets     targetIndex       // nil until chainsTo needs it
	serverNames *serverNameIndex  // nil until chainsForName needs it
	lookups     int               // the number of calls of chainsForName
	digests     []uint64          // nil until chainDigests needs them
	uncertain   []string          // fields that are not simulated
}

func newListener(m *listenerv3.Listener) *listener {
	return newListenerWith(m, func(fc *listenerv3.FilterChain) *chain { return &chain{message: fc} })
}

// newListenerWith lets listeners share their decoded filter chains.
func newListenerWith(m *listenerv3.Listener, chainOf func(*listenerv3.FilterChain) *chain) *listener {
	l := &listener{message: m, uncertain: unsimulated(m)}
	l.chains = slices.Grow(l.chains, len(m.GetFilterChains()))
	for _, f := range m.GetListenerFilters() {
		if strings.Contains(f.GetTypedConfig().GetTypeUrl(), ".listener.proxy_protocol.") || strings.HasSuffix(f.GetName(), ".proxy_protocol") {
			l.proxying = append(l.proxying, f)
		}
	}
	for _, fc := range m.GetFilterChains() {
		l.chains = append(l.chains, chainOf(fc))
	}
	if fc := m.GetDefaultFilterChain(); fc != nil {
		l.other = chainOf(fc)
	}
	for _, a := range append([]*corev3.Address{m.GetAddress()}, additional(m)...) {
		if at, ok := tcpAddress(a); ok {
			l.addresses = append(l.addresses, at)
			if at.Addr() == netip.IPv6Unspecified() && a.GetSocketAddress().GetIpv4Compat() {
				l.addresses = append(l.addresses, netip.AddrPortFrom(netip.IPv4Unspecified(), at.Port()))
			}
		}
	}
	for _, at := range l.addresses {
		l.entries = append(l.entries, &listenerAddress{at.String(), l})
	}
	return l
}

// listenerAddress is an entry of the index of a proxy's listeners.
type listenerAddress struct {
	address  string // with the port
	listener *listener
}

func (a *listenerAddress) name() string { return a.address }

func addressesOf(listeners []*listener) []*listenerAddress {
	addresses := make([]*listenerAddress, 0, len(listeners))
	for _, l := range listeners {
		addresses = append(addresses, l.entries...)
	}
	return addresses
}

// addListener does not update byAddress.
func (p *Proxy) addListener(l *listener) {
	p.listeners = append(p.listeners, l)
	switch m := l.message; {
	case m.GetInternalListener() != nil:
		p.internal = append(p.internal, l)
	case m.GetUseOriginalDst().GetValue():
		p.outbound = l
	case m.GetTrafficDirection() == corev3.TrafficDirection_INBOUND && l.has("original_dst", 0):
		p.inbound = l
	}
}

func additional(m *listenerv3.Listener) (out []*corev3.Address) {
	for _, a := range m.GetAdditionalAddresses() {
		out = append(out, a.GetAddress())
	}
	return out
}

func tcpAddress(a *corev3.Address) (netip.AddrPort, bool) {
	s := a.GetSocketAddress()
	ip, err := netip.ParseAddr(s.GetAddress())
	return netip.AddrPortFrom(ip.Unmap(), uint16(s.GetPortValue())), err == nil && s.GetProtocol() == corev3.SocketAddress_TCP
}

// listenerFor chooses by address and port, then by port alone, then takes what is
// there for all the rest (Envoy source/common/listener_manager/connection_handler_impl.cc).
func (p *Proxy) listenerFor(c *Call) *listener {
	if c.Via == Inbound && p.inbound != nil {
		return p.inbound
	}
	to := netip.AddrPortFrom(c.Destination.Addr().Unmap(), c.Destination.Port())
	every := netip.IPv4Unspecified()
	if to.Addr().Is6() {
		every = netip.IPv6Unspecified()
	}
	for _, at := range []netip.AddrPort{to, netip.AddrPortFrom(every, to.Port())} {
		if entry := p.byAddress.get(at.String()); entry != nil && (c.Via == Outbound || entry.listener.binds()) {
			return entry.listener
		}
	}
	if c.Via == Outbound {
		return p.outbound
	}
	return nil
}

// WithoutListener returns a copy of a sidecar's configuration in which another listener handles the addresses of the named one.
// It returns nil if that listener is missing or binds a port, because no other listener then accepts its connections.
func (p *Proxy) WithoutListener(name string) *Proxy {
	var removed []*listenerAddress
	for _, entry := range addressesOf(p.listeners) {
		if entry.listener.message.GetName() == name && !entry.listener.binds() && p.byAddress.get(entry.address) == entry {
			removed = append(removed, entry)
		}
	}
	if len(removed) == 0 {
		return nil
	}
	rest := *p
	rest.byAddress = p.byAddress.with(removed, nil, (*listenerAddress).name)
	return &rest
}

// binds tells whether the listener has a port of its own.
func (l *listener) binds() bool {
	b := l.message.GetBindToPort()
	return b == nil || b.GetValue()
}

// has tells whether a listener filter is there and on for the port. Envoy knows
// filters by the type of their configuration; old dumps have names only.
func (l *listener) has(filter string, port uint16) bool {
	for _, f := range l.message.GetListenerFilters() {
		if strings.HasSuffix(f.GetName(), filter) || strings.Contains(f.GetTypedConfig().GetTypeUrl(), ".listener."+filter+".") {
			return !disabled(f.GetFilterDisabled(), port)
		}
	}
	return false
}

// proxyProtocol returns the listener's PROXY protocol filters for a port.
func (l *listener) proxyProtocol(port uint16) (filters []*proxyprotocolv3.ProxyProtocol) {
	for _, f := range l.proxying {
		if !disabled(f.GetFilterDisabled(), port) {
			config, _ := unpack(f.GetTypedConfig(), (*proxyprotocolv3.ProxyProtocol)(nil)).(*proxyprotocolv3.ProxyProtocol)
			filters = append(filters, config)
		}
	}
	return filters
}

// readProxyHeader consumes the PROXY protocol header. It returns why the listener closes the connection, or "".
func (w *walk) readProxyHeader(l *listener) string {
	for i, filter := range l.proxyProtocol(w.call.Destination.Port()) {
		switch {
		case i == 0 && w.call.ProxyHeader != nil:
			w.proxied, w.call.ProxyHeader = w.call.ProxyHeader, nil
		case filter.GetAllowRequestsWithoutProxyProtocol():
		case i > 0:
			return ProxyProtocolTwice
		case w.call.FromProxy && w.call.Tunnel == nil:
			return MissingProxyHeader
		}
	}
	return ""
}

// disabled evaluates a listener filter's predicate.
func disabled(p *listenerv3.ListenerFilterChainMatchPredicate, port uint16) bool {
	on := func(rule *listenerv3.ListenerFilterChainMatchPredicate) bool { return disabled(rule, port) }
	switch r := p.GetRule().(type) {
	case *listenerv3.ListenerFilterChainMatchPredicate_OrMatch:
		return slices.ContainsFunc(r.OrMatch.GetRules(), on)
	case *listenerv3.ListenerFilterChainMatchPredicate_AndMatch:
		return !slices.ContainsFunc(r.AndMatch.GetRules(), func(rule *listenerv3.ListenerFilterChainMatchPredicate) bool { return !on(rule) })
	case *listenerv3.ListenerFilterChainMatchPredicate_NotMatch:
		return !on(r.NotMatch)
	case *listenerv3.ListenerFilterChainMatchPredicate_AnyMatch:
		return r.AnyMatch
	case *listenerv3.ListenerFilterChainMatchPredicate_DestinationPortRange:
		return int32(port) >= r.DestinationPortRange.GetStart() && int32(port) < r.DestinationPortRange.GetEnd()
	}
	return false
}

// listen is the first step.
func (w *walk) listen() {
	if w.call.Tunnel != nil {
		w.terminateTunnel()
		return
	}
	w.accept(trail{share: 1}, w.proxy.listenerFor(&w.call))
}

// accept selects a filter chain of a listener, which can be nil.
func (w *walk) accept(t trail, l *listener) {
	if l == nil {
		w.end(t.step(Step{Stage: Listener, Of: w.proxy.byAddress.size}), Outcome{Fate: NotReached, Details: "no listener"})
		return
	}
	t = t.step(Step{Stage: Listener, Name: l.message.GetName(), Message: l.message, Of: w.proxy.byAddress.size})
	t = t.mayBe(l.uncertain)
	for _, filter := range l.proxyProtocol(w.call.Destination.Port()) {
		t = t.mayBe(unsimulated(filter))
	}
	if problem := w.readProxyHeader(l); problem != "" {
		w.end(t, Outcome{Fate: Refused, Details: problem})
		return
	}
	seen := l.inspect(&w.call)
	w.sni = seen.serverName
	c, index, problem := l.choose(seen)
	switch {
	case problem != "":
		w.unjudged(t, problem)
	case c == nil:
		w.end(t.step(Step{Stage: Chain, Of: l.size()}), Outcome{Fate: Refused, Flag: "NR", Details: "filter_chain_not_found"})
	default:
		w.enter(t.step(Step{Stage: Chain, Name: c.message.GetName(), Message: c.message, Index: index, Of: l.size()}), c)
	}
}

// size is the number of filter chains.
func (l *listener) size() int {
	if l.other != nil {
		return len(l.chains) + 1
	}
	return len(l.chains)
}
