package calls

import (
	"net/netip"
	"slices"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	internalv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/internal_upstream/v3"
	proxyprotocolv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/proxy_protocol/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	httpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/upstreams/http/v3"
	"google.golang.org/protobuf/proto"
)

// passthrough is istiod's name for the cluster of what ALLOW_ANY lets out.
const passthrough = "PassthroughCluster"

// cluster is one with its endpoints, once a call needs them.
type cluster struct {
	message   *clusterv3.Cluster
	decoded   bool
	protocols *httpv3.HttpProtocolOptions
	endpoints []Endpoint                                            // those that take calls
	standby   []Endpoint                                            // healthy, but at a priority that receives no traffic
	known     int                                                   // all
	perCall   func(received *Call, sentAuthority string) []Endpoint // nil: the endpoints are there
	problem   string                                                // a type that is not modelled
	named     bool                                                  // some endpoint is a DNS name
	dynamic   bool                                                  // a dynamic forward proxy
	uncertain []string                                              // fields that are not simulated
}

// cluster returns nil if the proxy has no such cluster. It allocates on first use, because requests reach few of a proxy's clusters.
func (p *Proxy) cluster(name string) *cluster {
	c := p.used[name]
	if c == nil && p.clusters.get(name) != nil {
		c = &cluster{message: p.clusters.get(name)}
		p.used[name] = c
	}
	return c
}

// Endpoint is one that takes calls.
type Endpoint struct {
	// Address is not valid for a name that DNS resolves, and for another listener
	// of the same proxy.
	Address netip.AddrPort
	Name    string // what DNS resolves, or the listener's name
	Message *endpointv3.LbEndpoint
	TLS     *tlsv3.UpstreamTlsContext // nil: plaintext
	// Tunnel is where the HBONE tunnel to Address ends. It is not valid if the proxy connects directly.
	Tunnel netip.AddrPort
	// ProxyProtocol reports that the connection starts with a PROXY protocol header.
	ProxyProtocol bool
	// Authority is that of a tunnel between networks; see Tunnel.
	Authority string
	// Forwarded reports that an east-west gateway passes its client's inner tunnel on, instead of opening a tunnel.
	Forwarded bool
}

// transport is a decoded transport socket.
type transport struct {
	tls           *tlsv3.UpstreamTlsContext
	proxyProtocol bool
}

func (t transport) to(e Endpoint) Endpoint {
	e.TLS, e.ProxyProtocol = t.tls, t.proxyProtocol
	return e
}

func (p *Proxy) decode(c *cluster) {
	if c.decoded {
		return
	}
	c.decoded = true
	options := c.message.GetTypedExtensionProtocolOptions()["envoy.extensions.upstreams.http.v3.HttpProtocolOptions"]
	c.protocols, _ = p.memo.unpack(options, (*httpv3.HttpProtocolOptions)(nil)).message.(*httpv3.HttpProtocolOptions)
	c.uncertain = unsimulated(c.message, c.protocols, c.protocols.GetUpstreamHttpProtocolOptions(), c.protocols.GetExplicitHttpConfig())
	c.discover()
	assignment := c.message.GetLoadAssignment()
	if c.message.GetType() == clusterv3.Cluster_EDS {
		name := c.message.GetEdsClusterConfig().GetServiceName()
		if name == "" {
			name = c.message.GetName()
		}
		assignment = p.assignments.get(name)
	}
	levels, sizes := map[uint32][]Endpoint{}, map[uint32]int{}
	for _, locality := range assignment.GetEndpoints() {
		sizes[locality.GetPriority()] += len(locality.GetLbEndpoints())
	}
	for _, locality := range assignment.GetEndpoints() {
		for _, e := range locality.GetLbEndpoints() {
			found := p.memo.transportOf(c.socket(e.GetMetadata(), locality.GetMetadata())).to(newEndpoint(e))
			c.named = c.named || found.Name != "" && e.GetEndpoint().GetAddress().GetSocketAddress() != nil
			level := levels[locality.GetPriority()]
			levels[locality.GetPriority()] = append(slices.Grow(level, sizes[locality.GetPriority()]-len(level)), found)
			c.known++
		}
	}
	c.endpoints = activeEndpoints(c.message, assignment.GetPolicy(), levels)
	c.standby = standbyEndpoints(levels, c.endpoints)
	c.discoverTunnels()
}

// discover tells of clusters whose endpoint is in the call: its own address, or the
// host that it names.
func (c *cluster) discover() {
	var socket *transport // decoded on first use
	only := func(e Endpoint) []Endpoint {
		if socket == nil {
			socket = new(transportOf(c.socket(nil, nil)))
		}
		return []Endpoint{socket.to(e)}
	}
	if c.message.GetType() == clusterv3.Cluster_ORIGINAL_DST && c.message.GetClusterType() == nil {
		c.perCall = func(received *Call, _ string) []Endpoint {
			if received.Via == Direct { // it has no other destination than the proxy (Envoy original_dst_cluster.cc)
				return nil
			}
			to := received.Destination
			if port := c.message.GetOriginalDstLbConfig().GetUpstreamPortOverride(); port != nil {
				to = netip.AddrPortFrom(to.Addr(), uint16(port.GetValue()))
			}
			return only(Endpoint{Address: to})
		}
	}
	switch custom := c.message.GetClusterType(); {
	case custom == nil || strings.Contains(custom.GetTypedConfig().GetTypeUrl(), ".clusters.dns."):
	case strings.Contains(custom.GetTypedConfig().GetTypeUrl(), ".clusters.dynamic_forward_proxy."):
		c.dynamic = true
		c.perCall = func(received *Call, sentAuthority string) []Endpoint {
			if received.Protocol == TCP && len(received.TLS) > 0 {
				return only(Endpoint{Name: received.TLS[0].ServerName})
			}
			return only(Endpoint{Name: sentAuthority})
		}
	default:
		c.problem = "cluster type " + custom.GetName()
	}
}

func newEndpoint(e *endpointv3.LbEndpoint) Endpoint {
	out := Endpoint{Message: e}
	address := e.GetEndpoint().GetAddress()
	if inside := address.GetEnvoyInternalAddress(); inside != nil {
		return internalEndpoint(e, inside.GetServerListenerName())
	}
	at, ok := tcpAddress(address)
	if !ok {
		out.Name = address.GetSocketAddress().GetAddress()
		return out
	}
	out.Address = at
	return out
}

// socket chooses how to connect to an endpoint: by its metadata, or the cluster's.
func (c *cluster) socket(own, locality *corev3.Metadata) *corev3.TransportSocket {
	for _, m := range c.message.GetTransportSocketMatches() {
		if hasAll(own, m) || hasAll(locality, m) {
			return m.GetTransportSocket()
		}
	}
	return c.message.GetTransportSocket()
}

func hasAll(of *corev3.Metadata, m *clusterv3.Cluster_TransportSocketMatch) bool {
	has := of.GetFilterMetadata()["envoy.transport_socket_match"].GetFields()
	for name, value := range m.GetMatch().GetFields() {
		if text := value.GetStringValue(); text != has[name].GetStringValue() || text == "" && !proto.Equal(value, has[name]) {
			return false
		}
	}
	return true
}

func transportOf(s *corev3.TransportSocket) (t transport) {
	switch config := unpack(s.GetTypedConfig(), (*tlsv3.UpstreamTlsContext)(nil), (*internalv3.InternalUpstreamTransport)(nil),
		(*proxyprotocolv3.ProxyProtocolUpstreamTransport)(nil)).(type) {
	case *tlsv3.UpstreamTlsContext:
		t.tls = config
	case *internalv3.InternalUpstreamTransport:
		t = transportOf(config.GetTransportSocket())
	case *proxyprotocolv3.ProxyProtocolUpstreamTransport:
		t = transport{transportOf(config.GetTransportSocket()).tls, true}
	}
	return t
}

// speaks is the protocol that the cluster's endpoints are spoken to.
func (c *cluster) speaks(asked Protocol) Protocol {
	switch {
	case asked == TCP || c.protocols.GetUseDownstreamProtocolConfig() != nil || c.protocols.GetAutoConfig() != nil:
		return asked
	case c.protocols.GetExplicitHttpConfig().GetHttp2ProtocolOptions() != nil ||
		c.protocols == nil && c.message.GetHttp2ProtocolOptions() != nil:
		return HTTP2
	}
	return HTTP1
}

// upstream sends what is left of a call to a cluster. notFound is the status if
// there is none; 0 for a connection.
func (w *walk) upstream(t trail, name string, notFound int, out Call) {
	c := w.proxy.cluster(name)
	step := Step{Stage: Cluster, Name: name, Of: w.proxy.clusters.size}
	if c == nil {
		w.end(t.step(step), Outcome{Fate: Refused, Status: notFound, Flag: "NC", Details: "cluster_not_found", Cluster: name})
		return
	}
	step.Message = c.message
	t = t.step(step)
	w.proxy.decode(c)
	t = t.mayBe(c.uncertain)
	endpoints := c.endpoints
	if c.perCall != nil {
		endpoints = c.perCall(&w.call, out.Authority)
	}
	status := notFound
	if status != 0 {
		status = 503
	}
	switch {
	case c.problem != "":
		w.unjudged(t, c.problem)
		return
	case c.dynamic && notFound == 0 && !w.resolvesSNI:
		// Unlike the HTTP router, the TCP proxy does not wait for the cluster's own lookup, which also assumes port 80.
		w.end(t, Outcome{Fate: Refused, Flag: "UH", Details: UnresolvedServerName, Cluster: name})
		return
	case len(endpoints) == 0:
		w.end(t.step(Step{Stage: Endpoints, Name: name, Of: c.known}), Outcome{Fate: Refused, Status: status, Flag: "UH", Details: "no_healthy_upstream", Cluster: name})
		return
	}
	for _, limit := range c.message.GetCircuitBreakers().GetThresholds() {
		if pending := limit.GetMaxPendingRequests(); limit.GetPriority() == corev3.RoutingPriority_DEFAULT && pending != nil && pending.GetValue() == 0 {
			w.end(t, Outcome{Fate: Refused, Status: status, Flag: "UO", Details: "upstream_reset_before_response_started{overflow}", Cluster: name})
			return
		}
	}
	if trustRoots(endpoints[0].TLS) == invalidSecret {
		w.end(t, Outcome{Fate: Refused, Status: status, Flag: "UF", Details: InvalidTrustRoots, Cluster: name})
		return
	}
	if out.Protocol = w.call.Protocol; notFound != 0 { // a connection is passed on as it is
		out.Protocol = c.speaks(w.call.Protocol)
	}
	if w.call.GRPC() && out.Protocol == HTTP1 {
		w.end(t, Outcome{Fate: Refused, Status: 502, Flag: "UPE", Details: "upstream_reset_before_response_started{protocol_error}", Cluster: name})
		return
	}
	o := Outcome{Fate: Answered, Details: "via_upstream", Cluster: name}
	if name == passthrough {
		o.Fate = PassedOn
	}
	w.leave(t, o, &Upstream{
		Cluster: c.message, Request: out, Endpoints: endpoints, Connection: notFound == 0,
		client: w.remote(nil), replies: w.replies, standby: c.standby,
		httpOptions: c.protocols.GetUpstreamHttpProtocolOptions(),
		istioALPN:   w.istioALPN && c.message.GetMetadata().GetFilterMetadata()["istio"].GetFields()["alpn_override"].GetStringValue() != "false",
	})
}
