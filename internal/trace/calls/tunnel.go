package calls

import (
	"cmp"
	"net/http"
	"net/netip"
	"slices"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
)

// HBONEPort is the port on which pods accept HBONE, which is HTTP CONNECT over mutual TLS.
const HBONEPort = 15008

// Names that connect the parts of istiod's HBONE configuration (Istio pilot/pkg/networking/core/waypoint.go).
const (
	originateListener   = "connect_originate"
	originalDstMetadata = "envoy.filters.listener.original_dst"
	peerPrincipalState  = "io.istio.peer_principal"
)

// Tunnel is the HBONE connection that carries a call. The other fields of the call describe the inner connection.
type Tunnel struct {
	Address  netip.AddrPort // of the destination pod, or of its waypoint
	Identity string         // SPIFFE ID of the client

	// Authority is the HOST:PORT of a Service. A tunnel between networks asks for it instead of the call's destination address.
	Authority string
	// Outer reports that Address is that of an east-west gateway, which passes an inner tunnel on (double HBONE).
	Outer bool
	// Sender is the header x-istio-source of the outer tunnel. ztunnel sends none.
	Sender string
}

// NextHop returns the address that the network sees: the end of the tunnel, if there is one.
func (c *Call) NextHop() netip.AddrPort {
	if c.Tunnel != nil {
		return c.Tunnel.Address
	}
	return c.Destination
}

// NextHop returns the address that the proxy connects to: the end of the tunnel, if there is one.
func (e *Endpoint) NextHop() netip.AddrPort { return cmp.Or(e.Tunnel, e.Address) }

// connectRequest returns the request that opens the call's tunnel.
func (c *Call) connectRequest() Call {
	return Call{
		Via: Direct, Source: c.Source, Destination: c.Tunnel.Address, Protocol: HTTP2, Method: http.MethodConnect,
		Authority: cmp.Or(c.Tunnel.Authority, c.Destination.String()),
		TLS:       []TLS{{ALPN: []string{"h2"}, Certificate: true, Identity: c.Tunnel.Identity}},
	}
}

// terminateTunnel processes the CONNECT request, and then hands the inner connection to the internal listener that it selects.
func (w *walk) terminateTunnel() {
	outer := w.proxy.Follow(w.call.connectRequest()).Worst()
	if outer.Upstream == nil {
		outer.Share, outer.Outcome.Status = 1, 0 // the application never sees the response to CONNECT
		w.branches = append(w.branches, outer)
		return
	}
	// The route and the cluster of CONNECT are omitted, so that Branch.At finds those of the inner request.
	t := trail{share: 1, perhaps: outer.Perhaps, effects: Effects{Harmless: outer.Effects.Harmless}}
	for _, step := range outer.Steps {
		if step.Stage == Listener || step.Stage == HTTPFilter {
			t = t.step(step)
		}
	}
	w.accept(t, w.proxy.internalListener(outer.Upstream.Endpoints[0].Name))
}

func (p *Proxy) internalListener(name string) *listener {
	for _, l := range p.internal {
		if l.message.GetName() == name {
			return l
		}
	}
	return nil
}

// surveyTunnel inspects the listener that terminates a tunnel. It returns the internal listener behind it, or nil.
func (a *Analyzer) surveyTunnel(p *Proxy, c *Call) (s Survey, inner *listener) {
	connect := c.connectRequest()
	s = a.Survey(p, &connect, false)
	for _, cluster := range s.Clusters {
		s.Digest = mix(s.Digest, cluster.Digest)
		for _, e := range cluster.Endpoints(&connect) {
			inner = cmp.Or(inner, p.internalListener(e.Name))
		}
	}
	s.Clusters = nil
	return s, inner
}

// chainsForTunnel returns the filter chains that a waypoint's matcher can select for a call. Apart from the
// destination and the tunnel, istiod matches only on the detected protocol.
func (l *listener) chainsForTunnel(c *Call) (chains []*chain) {
	for _, protocol := range []Protocol{TCP, HTTP1, HTTP2} {
		chosen, _, _ := l.choose(l.inspect(&Call{Destination: c.Destination, Tunnel: c.Tunnel, Protocol: protocol}))
		if chosen != nil && !slices.Contains(chains, chosen) {
			chains = append(chains, chosen)
		}
	}
	return chains
}

// TunnelTargets returns the names of the clusters to which a waypoint can route the requests for the destination of a
// tunneled call. The waypoint does not necessarily have these clusters.
func (a *Analyzer) TunnelTargets(p *Proxy, c *Call) (clusters []string) {
	_, inner := a.surveyTunnel(p, c)
	if inner == nil {
		return nil
	}
	for _, candidate := range inner.chainsForTunnel(c) {
		chain := a.chain(candidate.message)
		if clusters = append(clusters, chain.clusters...); chain.manager == nil {
			continue
		}
		for _, host := range chain.manager.config.GetRouteConfig().GetVirtualHosts() {
			clusters = append(clusters, a.host(host).clusters...)
		}
	}
	return clusters
}

// internalEndpoint decodes an endpoint that is a listener of the same proxy. For HBONE, its metadata has the real addresses.
func internalEndpoint(e *endpointv3.LbEndpoint, listener string) Endpoint {
	fields := e.GetMetadata().GetFilterMetadata()[originalDstMetadata].GetFields()
	target, err := netip.ParseAddrPort(fields["local"].GetStringValue())
	if err == nil && listener == doubleOriginateListener {
		return gatewayEndpoint(e, target)
	}
	if err != nil || listener != originateListener && listener != forwardListener {
		return Endpoint{Message: e, Name: listener}
	}
	waypoint, _ := netip.ParseAddrPort(fields["waypoint"].GetStringValue()) // optional
	tunnel := netip.AddrPortFrom(cmp.Or(waypoint, target).Addr(), HBONEPort)
	return Endpoint{Message: e, Address: target, Tunnel: tunnel, Forwarded: listener == forwardListener}
}

// discoverTunnels handles the HBONE endpoints that do not name their destination.
func (c *cluster) discoverTunnels() {
	for i := range c.endpoints {
		switch e := &c.endpoints[i]; {
		case e.Forwarded:
			c.perCall = c.forwardedEndpoints
		case e.Name == originateListener: // a waypoint forwards to the pod that the client addressed
			c.perCall = func(received *Call, _ string) []Endpoint {
				return []Endpoint{{Address: received.Destination, Tunnel: netip.AddrPortFrom(received.Destination.Addr(), HBONEPort)}}
			}
		}
	}
}

// tunnelPrincipal returns the test of the identity that opened a tunnel, or nil if the RBAC principal tests something else.
func tunnelPrincipal(id *rbacv3.Principal) *nameMatcher {
	if state := id.GetFilterState(); state.GetKey() == peerPrincipalState {
		return state.GetStringMatch()
	}
	return nil
}

// principalName returns an RBAC principal's test of the client's identity, with or without a tunnel. It can be nil.
func principalName(id *rbacv3.Principal) *nameMatcher {
	return cmp.Or(id.GetAuthenticated().GetPrincipalName(), tunnelPrincipal(id))
}
