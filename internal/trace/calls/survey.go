package calls

import (
	"bytes"
	"cmp"
	"iter"
	"net/netip"
	"slices"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
)

// Survey describes the part of a proxy's configuration that can process a connection.
type Survey struct {
	Digest      uint64 // of the listener, filter chains and virtual hosts; valid within one process
	Clusters    []*ClusterSurvey
	Peers       []*PeerMatcher
	Authorizers []string // clusters of external authorizers
	Terminates  bool     // some filter chain terminates TLS or HTTP
}

// Survey inspects everything that can process a connection to the destination of c. If sameHost is
// set, it considers only requests with the protocol, SNI and authority of c.
func (a *Analyzer) Survey(p *Proxy, c *Call, sameHost bool) Survey {
	return a.survey(p, c, sameHost, "")
}

// SurveyServerName is like Survey for any host, but only for TLS connections with the given SNI.
// An east-west gateway has a filter chain for every service, of which a connection can use only one.
func (a *Analyzer) SurveyServerName(p *Proxy, c *Call, sni string) Survey {
	return a.survey(p, c, false, strings.ToLower(sni))
}

func (a *Analyzer) survey(p *Proxy, c *Call, sameHost bool, sni string) (s Survey) {
	l := p.listenerFor(c)
	if c.Tunnel != nil {
		s, l = a.surveyTunnel(p, c)
	}
	if l == nil {
		return s
	}
	s.Digest = mix(s.Digest, a.digestWithout(l.message, "filter_chains", "default_filter_chain"))
	for _, candidate := range l.candidates(c, sameHost) {
		// Envoy matches on the address first and does not backtrack, so a chain with address ranges matters for any SNI.
		if match := candidate.message.GetFilterChainMatch(); sni != "" && candidate != l.other && l.message.GetFilterChainMatcher() == nil &&
			len(match.GetPrefixRanges()) == 0 && serverName(match.GetServerNames(), sni) < 0 {
			continue
		}
		chain := a.chain(candidate.message)
		s.Terminates = s.Terminates || chain.tls != nil || chain.manager != nil
		s.Digest = mix(s.Digest, chain.digest)
		s.Peers, s.Authorizers = append(s.Peers, chain.peers...), append(s.Authorizers, chain.authorizers...)
		s.Clusters = a.appendClusters(s.Clusters, p, &chain.targets)
		if chain.manager == nil {
			continue
		}
		routes := p.routesOf(chain.manager)
		if routes == nil {
			continue
		}
		s.Digest = mix(s.Digest, a.digestWithout(routes.message, "virtual_hosts"))
		first, last := 0, routes.size()-1
		if sameHost && routes.message.GetVhostHeader() == "" {
			last = routes.host(normalAuthority(chain.manager.config, c.Authority, c.Destination.Port()))
			first = max(last, 0)
		}
		for i := first; i <= last; i++ {
			host := a.host(routes.at(i))
			s.Digest, s.Clusters = mix(s.Digest, host.digest), a.appendClusters(s.Clusters, p, &host.targets)
		}
	}
	return s
}

// candidates returns the filter chain for c or, unless exact is set, all chains for its port.
func (l *listener) candidates(c *Call, exact bool) []*chain {
	if exact {
		if chosen, _, _ := l.choose(l.inspect(c)); chosen != nil {
			return []*chain{chosen}
		}
		return nil
	}
	if c.Tunnel != nil && l.message.GetFilterChainMatcher() != nil {
		return l.chainsForTunnel(c)
	}
	byPort, to := criteria[0], connection{destination: c.Destination}
	chains := best(l.chains, func(m *listenerv3.FilterChainMatch) int { return byPort(m, to) })
	if l.other != nil {
		chains = append(slices.Clip(chains), l.other)
	}
	return chains
}

func (a *Analyzer) appendClusters(list []*ClusterSurvey, p *Proxy, t *targets) []*ClusterSurvey {
	names := t.clusters
	if t.any {
		names = p.clusters.sortedNames()
	}
	for _, name := range names {
		list = append(list, a.Cluster(p, name))
	}
	return list
}

// ClusterSurvey describes a cluster. Proxies that share its messages get the same pointer.
type ClusterSurvey struct {
	Name    string
	Digest  uint64 // of the cluster and its endpoints; 0 if the proxy does not have it
	decoded *cluster
}

type clusterMessages struct {
	cluster    *clusterv3.Cluster
	assignment *endpointv3.ClusterLoadAssignment
}

// Cluster inspects one cluster of a proxy.
func (a *Analyzer) Cluster(p *Proxy, name string) *ClusterSurvey {
	message := p.clusters.get(name)
	if message == nil {
		return &ClusterSurvey{Name: name, decoded: &cluster{}}
	}
	key := clusterMessages{message, p.assignments.get(cmp.Or(message.GetEdsClusterConfig().GetServiceName(), name))}
	survey := a.clusters[key]
	if survey == nil {
		c := p.cluster(name)
		p.decode(c)
		survey = &ClusterSurvey{Name: name, decoded: c}
		if p.ClusterDigest != nil {
			survey.Digest = p.ClusterDigest(key.cluster, key.assignment)
		} else {
			survey.Digest = mix(a.digest(key.cluster), a.digest(key.assignment))
		}
		a.clusters[key] = survey
	} else {
		p.used[name] = survey.decoded // saves decoding it again for a trace
	}
	return survey
}

// HasNamedEndpoints reports whether the proxy resolves some endpoint with DNS.
func (c *ClusterSurvey) HasNamedEndpoints() bool { return c.decoded.named }

// DependsOnCall reports whether the cluster forwards to the address or host of each request.
func (c *ClusterSurvey) DependsOnCall() bool { return c.decoded.perCall != nil }

// ServerName returns the SNI of every connection to an endpoint, or "" if it has none or depends on the request.
func (c *ClusterSurvey) ServerName(e *Endpoint) string {
	if c.decoded.protocols.GetUpstreamHttpProtocolOptions() != nil || e.TLS.GetAutoHostSni() {
		return ""
	}
	return e.TLS.GetSni()
}

// Endpoints returns the endpoints that can receive a request.
func (c *ClusterSurvey) Endpoints(received *Call) []Endpoint {
	if c.DependsOnCall() {
		return c.decoded.perCall(received, received.Authority)
	}
	return c.decoded.endpoints
}

// Binds reports whether the proxy has a socket on an address, as opposed to receiving redirected traffic.
func (p *Proxy) Binds(address netip.AddrPort) bool {
	return p.listenerFor(&Call{Via: Direct, Destination: address}) != nil
}

// ChainMatch describes the connections that one filter chain is meant for.
type ChainMatch struct {
	Address     netip.AddrPort // of the listener; can be a wildcard address
	Bound       bool           // the listener has its own socket
	Prefixes    []netip.Prefix // destination ranges
	ServerNames []string
	TLS, HTTP   bool
	// The listener reads a PROXY protocol header, and closes connections without one.
	AcceptsProxyProtocol, RequiresProxyProtocol bool
	// ClientCertificate reports that a certificate is required. Subjects are examples of accepted ones.
	ClientCertificate bool
	Subjects          []string
	// Domains yields each virtual host with its domains.
	Domains iter.Seq2[VirtualHostID, []string]
}

// VirtualHostID is equal for proxies that have the same virtual host message in route configurations of the same name.
type VirtualHostID struct {
	routes  string
	message *routev3.VirtualHost
}

// Skeleton returns a digest of a proxy's configuration without the virtual hosts for specific
// domains. It is only comparable among proxies from Load that share their cluster messages.
func (a *Analyzer) Skeleton(p *Proxy) (sum uint64) {
	for _, l := range p.listeners {
		digest := a.digestWithout(l.message, "filter_chains", "default_filter_chain")
		for _, c := range append(slices.Clip(l.chains), l.other) {
			if c != nil {
				digest = mix(digest, a.chain(c.message).digest)
			}
		}
		sum += digest
	}
	for _, routes := range p.tables {
		digest := a.digestWithout(routes.message, "virtual_hosts")
		for _, host := range routes.message.GetVirtualHosts() {
			if slices.Contains(host.GetDomains(), "*") {
				digest = mix(digest, a.host(host).digest)
			}
		}
		sum += digest
	}
	return sum + p.clusterIdentity
}

// ChainMatches describes all filter chains, except those of the listeners that iptables redirects to.
func (a *Analyzer) ChainMatches(p *Proxy) iter.Seq[*ChainMatch] {
	return func(yield func(*ChainMatch) bool) {
		for _, l := range p.listeners {
			if l == p.outbound || l == p.inbound {
				continue
			}
			for _, socket := range append(additional(l.message), l.message.GetAddress()) {
				address, isTCP := tcpAddress(socket)
				for _, c := range append(slices.Clip(l.chains), l.other) {
					if isTCP && c != nil && !yield(a.chainMatch(p, l, address, a.chain(c.message))) {
						return
					}
				}
			}
		}
	}
}

func (a *Analyzer) chainMatch(p *Proxy, l *listener, address netip.AddrPort, c *chainAnalysis) *ChainMatch {
	match := c.message.GetFilterChainMatch()
	m := &ChainMatch{
		Address: address, Bound: l.binds(), ServerNames: match.GetServerNames(), HTTP: c.manager != nil,
		TLS:               c.tls != nil || len(match.GetServerNames()) > 0 || match.GetTransportProtocol() == "tls",
		ClientCertificate: c.tls.GetRequireClientCertificate().GetValue(),
	}
	for _, filter := range l.proxyProtocol(address.Port()) {
		m.AcceptsProxyProtocol, m.RequiresProxyProtocol = true, !filter.GetAllowRequestsWithoutProxyProtocol()
	}
	for _, name := range accepted(c.tls.GetCommonTlsContext()) {
		m.Subjects = append(m.Subjects, a.matcher.samples(name)[0])
	}
	for _, cidr := range match.GetPrefixRanges() {
		if first, err := netip.ParseAddr(cidr.GetAddressPrefix()); err == nil {
			m.Prefixes = append(m.Prefixes, netip.PrefixFrom(first.Unmap(), int(cidr.GetPrefixLen().GetValue())).Masked())
		}
	}
	m.Domains = func(yield func(VirtualHostID, []string) bool) {
		if c.manager == nil || p.routesOf(c.manager) == nil {
			return
		}
		routes := p.routesOf(c.manager)
		for _, host := range routes.hosts {
			if len(host.GetDomains()) > 0 && !yield(VirtualHostID{routes.message.GetName(), host}, host.GetDomains()) {
				return
			}
		}
	}
	return m
}

// MayDeny reports whether a connection can lack a filter chain, or meet an RBAC filter. It is much cheaper than Follow.
func (p *Proxy) MayDeny(c *Call) bool {
	l := p.listenerFor(c)
	if l == nil || c.Tunnel != nil || len(l.proxyProtocol(c.Destination.Port())) > 0 {
		return true
	}
	chains := l.candidates(c, true)
	return len(chains) == 0 || chains[0].mentionsRBAC()
}

func (c *chain) mentionsRBAC() bool {
	if c.rbac == nil {
		c.rbac = new(slices.ContainsFunc(c.message.GetFilters(), func(f *listenerv3.Filter) bool {
			config := f.GetTypedConfig() // includes the type URLs of the HTTP filters
			return strings.Contains(config.GetTypeUrl(), ".rbac.") || bytes.Contains(config.GetValue(), []byte(".rbac."))
		}))
	}
	return *c.rbac
}
