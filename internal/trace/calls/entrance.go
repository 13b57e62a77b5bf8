package calls

import (
	"iter"
	"net/netip"
	"slices"
	"strings"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
)

// Entrance is a TCP filter chain or a virtual host that routes to some wanted clusters.
type Entrance struct {
	Call     Call     // arrives there; has no path
	Paths    []string // one for each HTTP route to the clusters
	Clusters []string

	// Resource is the name of the virtual host's route configuration, or of the TCP filter chain's listener.
	Resource string
	// VirtualHost is empty for a TCP filter chain.
	VirtualHost string
	// Chain is the filter chain that the call passes. It is nil for the listener's default filter chain.
	Chain *listenerv3.FilterChain
}

// Entrances yields the places where a search for requests to some clusters can start.
func (a *Analyzer) Entrances(p *Proxy, wanted func(cluster string) bool) iter.Seq[Entrance] {
	search := entranceSearch{
		analyzer: a, proxy: p, wanted: wanted,
		chains: func(l *listener) []int { return allPositions(l.size()) },
		hosts:  func(t *table) []int { return allPositions(t.size()) },
	}
	return search.entrances
}

// EntrancesTo is like Entrances, for one cluster. It does not visit the TCP filter chains and virtual hosts of other clusters.
func (a *Analyzer) EntrancesTo(p *Proxy, cluster string) iter.Seq[Entrance] {
	search := entranceSearch{
		analyzer: a, proxy: p, wanted: func(name string) bool { return name == cluster },
		chains: func(l *listener) []int { return a.chainsTo(l, cluster) },
		hosts:  func(t *table) []int { return t.hostsTo(cluster) },
	}
	return search.entrances
}

func allPositions(size int) []int {
	positions := make([]int, size)
	for i := range positions {
		positions[i] = i
	}
	return positions
}

type entranceSearch struct {
	analyzer *Analyzer
	proxy    *Proxy
	wanted   func(cluster string) bool
	// chains and hosts return the sorted positions of the elements that might route to a wanted cluster.
	chains func(*listener) []int
	hosts  func(*table) []int
}

func (s *entranceSearch) entrances(yield func(Entrance) bool) {
	for _, l := range s.proxy.listeners {
		address, isTCP := tcpAddress(l.message.GetAddress())
		if !isTCP || l == s.proxy.inbound {
			continue
		}
		if address.Addr().IsUnspecified() {
			address = netip.AddrPortFrom(Nowhere, address.Port())
		}
		call := Call{Via: Outbound, Source: netip.AddrPortFrom(Caller, 1024), Destination: address, Authority: Unknown}
		if l != s.proxy.outbound && l.binds() {
			call.Via = Direct
		}
		for _, position := range s.chains(l) {
			if !s.chainEntrances(l, position, call, yield) {
				return
			}
		}
	}
}

func (s *entranceSearch) chainEntrances(l *listener, position int, call Call, yield func(Entrance) bool) bool {
	c := s.analyzer.chain(l.chainAt(position).message)
	var listed *listenerv3.FilterChain
	if position < len(l.chains) {
		listed = c.message
	}
	names := c.message.GetFilterChainMatch().GetServerNames()
	if len(names) == 0 {
		names = []string{""}
	}
	for _, name := range names {
		if !slices.ContainsFunc(c.clusters, s.wanted) {
			break
		}
		if !yield(Entrance{Call: c.connect(call, under(name)), Clusters: c.clusters, Resource: l.message.GetName(), Chain: listed}) {
			return false
		}
	}
	if c.manager == nil {
		return true
	}
	routes := s.proxy.routesOf(c.manager)
	if routes == nil {
		return true
	}
	call.Protocol = HTTP1
	for _, i := range s.hosts(routes) {
		host := routes.at(i)
		e := Entrance{Resource: routes.message.GetName(), VirtualHost: host.GetName(), Chain: listed}
		for _, route := range host.GetRoutes() {
			to := route.GetRoute()
			if s.wanted(to.GetCluster()) || to.GetWeightedClusters() != nil && slices.ContainsFunc(clustersOf(to), s.wanted) {
				e.Paths = append(e.Paths, s.proxy.paths(route.GetMatch())[0])
				e.Clusters = append(e.Clusters, clustersOf(to)...)
			}
		}
		if len(e.Paths) == 0 {
			continue
		}
		for _, domain := range requestableDomains(slices.Concat(host.GetDomains(), s.analyzer.routesOf(host).hosts)) {
			call.Authority = under(domain)
			sni, _ := splitPort(call.Authority)
			if names[0] != "" && serverName(names, strings.ToLower(sni)) < 0 {
				if sni = under(names[0]); domain == "*" {
					call.Authority = sni
				}
			}
			if e.Call = c.connect(call, sni); !yield(e) {
				return false
			}
		}
	}
	return true
}

// connect gives a call the destination and the TLS layer that the filter chain matches.
func (c *chain) connect(call Call, sni string) Call {
	match := c.message.GetFilterChainMatch()
	if port := match.GetDestinationPort(); port != nil {
		call.Destination = netip.AddrPortFrom(call.Destination.Addr(), uint16(port.GetValue()))
	}
	if ranges := match.GetPrefixRanges(); len(ranges) > 0 {
		if address, err := netip.ParseAddr(ranges[0].GetAddressPrefix()); err == nil {
			call.Destination = netip.AddrPortFrom(address.Unmap(), call.Destination.Port())
		}
	}
	if match.GetTransportProtocol() == "tls" || len(match.GetServerNames()) > 0 || c.tls != nil {
		call.TLS = []TLS{secure(match, sni, c)}
	}
	return call
}

// Targets returns the clusters of the route or TCP filter chain that a request matched, even if a
// policy then denied the request.
func (a *Analyzer) Targets(b *Branch) []string {
	if route := messageAt[*routev3.Route](b, Route); route != nil {
		return clustersOf(route.GetRoute())
	}
	if message := messageAt[*listenerv3.FilterChain](b, Chain); message != nil {
		return a.chain(message).clusters
	}
	return nil
}
