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
}

// Entrances yields the places where a search for requests to some clusters can start.
func (a *Analyzer) Entrances(p *Proxy, wanted func(cluster string) bool) iter.Seq[Entrance] {
	return func(yield func(Entrance) bool) {
		for _, l := range p.listeners {
			address, isTCP := tcpAddress(l.message.GetAddress())
			if !isTCP || l == p.inbound {
				continue
			}
			if address.Addr().IsUnspecified() {
				address = netip.AddrPortFrom(Nowhere, address.Port())
			}
			call := Call{Via: Outbound, Source: netip.AddrPortFrom(Caller, 1024), Destination: address, Authority: Unknown}
			if l != p.outbound && l.binds() {
				call.Via = Direct
			}
			for _, c := range append(slices.Clip(l.chains), l.other) {
				if c != nil && !a.chainEntrances(p, a.chain(c.message), call, wanted, yield) {
					return
				}
			}
		}
	}
}

func (a *Analyzer) chainEntrances(p *Proxy, c *chainAnalysis, call Call, wanted func(string) bool, yield func(Entrance) bool) bool {
	names := c.message.GetFilterChainMatch().GetServerNames()
	if len(names) == 0 {
		names = []string{""}
	}
	for _, name := range names {
		if slices.ContainsFunc(c.clusters, wanted) && !yield(Entrance{Call: c.connect(call, under(name)), Clusters: c.clusters}) {
			return false
		}
	}
	if c.manager == nil || p.routesOf(c.manager) == nil {
		return true
	}
	call.Protocol = HTTP1
	for _, host := range p.routesOf(c.manager).hosts {
		var e Entrance
		for _, route := range host.GetRoutes() {
			if to := route.GetRoute(); wanted(to.GetCluster()) || to.GetWeightedClusters() != nil && slices.ContainsFunc(clustersOf(to), wanted) {
				e.Paths, e.Clusters = append(e.Paths, p.paths(route.GetMatch())[0]), append(e.Clusters, clustersOf(to)...)
			}
		}
		if len(e.Paths) == 0 {
			continue
		}
		for _, domain := range requestableDomains(slices.Concat(host.GetDomains(), a.routesOf(host).hosts)) {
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
