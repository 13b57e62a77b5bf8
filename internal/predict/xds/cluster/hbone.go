package cluster

import (
	"cmp"
	"slices"
	"time"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	internalv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/internal_upstream/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	metadatav3 "github.com/envoyproxy/go-control-plane/envoy/type/metadata/v3"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

// Metadata namespaces that internal listeners read.
const (
	originalDstMetadata = "envoy.filters.listener.original_dst"
	peerMetadata        = "istio.peer_metadata"
)

// sendsHBONE reports whether the proxy's outbound clusters can reach tunneled endpoints.
func (cb *clusterBuilder) sendsHBONE() bool {
	return cb.View.Flags.SendHBONE || cb.proxy.Kind == mesh.WaypointProxy
}

// addHBONEMatch lets a cluster send tunneled endpoints to connect_originate. settings is nil for plaintext
// (AMB-11; Istio pilot/pkg/networking/core/cluster_tls.go).
func (cb *clusterBuilder) addHBONEMatch(c *cluster, settings *networking.ClientTLSSettings) {
	if settings != nil && c.GetType() == clusterv3.Cluster_ORIGINAL_DST {
		return
	}
	inner, others := rawBufferSocket(rawBufferSocketName), c.TransportSocketMatches
	switch {
	case len(others) > 0: // auto mTLS
	case c.TransportSocket == nil:
		others = append(others, plaintextMatch())
	case settings.GetMode() == networking.ClientTLSSettings_ISTIO_MUTUAL:
		others = append(others, &clusterv3.Cluster_TransportSocketMatch{Name: "tlsMode-istio", TransportSocket: c.TransportSocket})
	default:
		inner = c.TransportSocket
		others = append(others, &clusterv3.Cluster_TransportSocketMatch{Name: "user", TransportSocket: inner})
		cb.disableBaggage(c)
	}
	c.TransportSocket = nil
	c.TransportSocketMatches = slices.Insert(others, 0, &clusterv3.Cluster_TransportSocketMatch{
		Name: "hbone", Match: textFields("tunnel", "http"),
		TransportSocket: cb.metadataSocket(inner),
	})
}

// metadataSocket passes the metadata of the cluster and the endpoint to an internal listener.
func (cb *clusterBuilder) metadataSocket(inner *corev3.TransportSocket) *corev3.TransportSocket {
	passed := cb.withBaggageMetadata(fromHost(originalDstMetadata), fromCluster("istio"), fromHost("istio"))
	return internalSocket("envoy.transport_sockets.internal_upstream", inner, passed...)
}

func plaintextMatch() *clusterv3.Cluster_TransportSocketMatch {
	return &clusterv3.Cluster_TransportSocketMatch{
		Name: "tlsMode-disabled", Match: &structpb.Struct{}, TransportSocket: rawBufferSocket(rawBufferSocketName),
	}
}

type metadataSource = internalv3.InternalUpstreamTransport_MetadataValueSource

func fromHost(name string) *metadataSource {
	kind := &metadatav3.MetadataKind_Host_{Host: &metadatav3.MetadataKind_Host{}}
	return &metadataSource{Name: name, Kind: &metadatav3.MetadataKind{Kind: kind}}
}

func fromCluster(name string) *metadataSource {
	kind := &metadatav3.MetadataKind_Cluster_{Cluster: &metadatav3.MetadataKind_Cluster{}}
	return &metadataSource{Name: name, Kind: &metadatav3.MetadataKind{Kind: kind}}
}

// internalSocket connects to an internal listener and passes metadata to it.
func internalSocket(name string, inner *corev3.TransportSocket, passed ...*metadataSource) *corev3.TransportSocket {
	config := envoy.ToAny(&internalv3.InternalUpstreamTransport{PassthroughMetadata: passed, TransportSocket: inner})
	return &corev3.TransportSocket{Name: name, ConfigType: &corev3.TransportSocket_TypedConfig{TypedConfig: config}}
}

func internalAddress(listener, endpointID string) *corev3.Address {
	return &corev3.Address{Address: &corev3.Address_EnvoyInternalAddress{EnvoyInternalAddress: &corev3.EnvoyInternalAddress{
		AddressNameSpecifier: &corev3.EnvoyInternalAddress_ServerListenerName{ServerListenerName: listener},
		EndpointId:           endpointID,
	}}}
}

func (cb *clusterBuilder) withBaggageMetadata(sources ...*metadataSource) []*metadataSource {
	if cb.View.Flags.AmbientBaggage {
		return append(sources, fromCluster(peerMetadata), fromHost(peerMetadata))
	}
	return sources
}

// addBaggageFilter makes a cluster learn its peer's metadata from the tunnel's baggage header.
func (cb *clusterBuilder) addBaggageFilter(c *cluster) {
	if cb.View.Flags.AmbientBaggage && cb.sendsHBONE() && (c.GetType() == clusterv3.Cluster_EDS || c.Name == envoy.EncapCluster) {
		config := envoy.TypedStruct("type.googleapis.com/envoy.extensions.network_filters.peer_metadata.UpstreamConfig", map[string]any{})
		c.Filters = append(c.Filters, &clusterv3.Filter{Name: "upstream_hbone_peer_metadata", TypedConfig: config})
	}
}

// disableBaggage marks a cluster that uses TLS or the PROXY protocol inside the tunnel.
func (cb *clusterBuilder) disableBaggage(c *cluster) {
	if !cb.View.Flags.AmbientBaggage || !cb.sendsHBONE() {
		return
	}
	if c.Metadata == nil {
		c.Metadata = &corev3.Metadata{FilterMetadata: map[string]*structpb.Struct{}}
	}
	c.Metadata.FilterMetadata[peerMetadata] = &structpb.Struct{
		Fields: map[string]*structpb.Value{"disable_baggage_discovery": structpb.NewBoolValue(true)},
	}
}

// tunnelClusters returns the proxy's clusters for opening and accepting tunnels. EnvoyFilters do not patch them
// (AMB-10, AMB-13, WP-7; Istio pilot/pkg/networking/core/cluster_waypoint.go).
func (cb *clusterBuilder) tunnelClusters() (out []*result.Resource) {
	add := func(rule, text string, clusters ...*cluster) {
		for _, c := range clusters {
			out = append(out, cb.ownResource(c.finish(), result.Reason{Rule: rule, Text: text}))
		}
	}
	if cb.proxy.IsAmbientGateway() {
		add("AMC-12", "istiod adds this cluster to every ambient east-west gateway", cb.eastWestClusters()...)
		return out
	}
	if cb.proxy.Kind == mesh.WaypointProxy {
		add("WP-7", "istiod adds this cluster to every waypoint", cb.waypointTunnelClusters()...)
		return out
	}
	if cb.proxy.AcceptsHBONE() {
		add("AMB-13", "the sidecar accepts HBONE tunnels (ISTIO_META_ENABLE_HBONE)", cb.internalCluster(envoy.MainInternal, envoy.MainInternal))
	}
	if cb.proxy.HasDoubleHBONE() {
		add("AMC-9", "AMBIENT_ENABLE_MULTI_NETWORK_INGRESS lets the gateway open tunnels to other networks", cb.nestedTunnelClusters()...)
	}
	if cb.View.Flags.SendHBONE && !refusesHBONE(cb.proxy) {
		add("AMB-10", "ambient mode is enabled, so the proxy can open HBONE tunnels", cb.connectOriginate())
	}
	return out
}

func (cb *clusterBuilder) waypointTunnelClusters() []*cluster {
	var peers []string
	if !cb.View.Flags.SkipValidateTrustDomain || !cb.View.Behaviours.HBONE.SkipTrustDomain {
		peers = []string{"spiffe://" + cb.View.Config.GetTrustDomain() + "/ns/" + cb.proxy.Namespace + "/sa/"}
	}
	out := []*cluster{
		cb.internalCluster(envoy.MainInternal, envoy.MainInternal),
		cb.internalCluster(envoy.EncapCluster, envoy.ConnectOriginate),
		cb.connectOriginate(peers...),
	}
	if !cb.proxy.HasDoubleHBONE() {
		return out
	}
	return append(out, cb.nestedTunnelClusters()...)
}

// nestedTunnelClusters open the inner and the outer tunnel to another network.
func (cb *clusterBuilder) nestedTunnelClusters() []*cluster {
	outer := cb.originatingCluster(envoy.OuterConnectOriginate)
	outer.http.CommonHttpProtocolOptions.MaxRequestsPerConnection = wrapperspb.UInt32(1)
	inner := cb.internalCluster(envoy.InnerConnectOriginate, envoy.OuterConnectOriginate)
	inner.http, inner.TransportSocket = outer.http, internalSocket("internal_upstream_with_tls", outer.TransportSocket)
	return []*cluster{inner, outer}
}

// internalCluster has one endpoint, an internal listener.
func (cb *clusterBuilder) internalCluster(name, listener string) *cluster {
	c := &cluster{Cluster: &clusterv3.Cluster{
		Name: name, AltStatName: name + ";",
		ClusterDiscoveryType: &clusterv3.Cluster_Type{Type: clusterv3.Cluster_STATIC},
		LoadAssignment:       &endpointv3.ClusterLoadAssignment{ClusterName: name, Endpoints: inlineEndpoint(internalAddress(listener, ""))},
		TransportSocket:      internalSocket("internal_upstream", rawBufferSocket("raw_buffer")),
	}}
	if cb.View.Behaviours.HBONE.InternalCircuitBreakers {
		c.CircuitBreakers = cb.unlimited()
	}
	c.useDownstreamProtocol()
	c.http.CommonHttpProtocolOptions = &corev3.HttpProtocolOptions{IdleTimeout: durationpb.New(5 * time.Minute)}
	cb.addBaggageFilter(c)
	return c
}

func (cb *clusterBuilder) unlimited() *clusterv3.CircuitBreakers {
	return &clusterv3.CircuitBreakers{Thresholds: []*clusterv3.CircuitBreakers_Thresholds{cb.thresholds(nil)}}
}

// connectOriginate tunnels to the endpoint's waypoint if its metadata names one, and otherwise to the endpoint.
func (cb *clusterBuilder) connectOriginate(peerPrefixes ...string) *cluster {
	c := cb.originatingCluster(envoy.ConnectOriginate, peerPrefixes...)
	c.GetOriginalDstLbConfig().MetadataKey = &metadatav3.MetadataKey{
		Key:  originalDstMetadata,
		Path: []*metadatav3.MetadataKey_PathSegment{{Segment: &metadatav3.MetadataKey_PathSegment_Key{Key: "waypoint"}}},
	}
	return c
}

// originatingCluster connects to the HBONE port of the original destination, with HTTP/2 over mutual TLS.
func (cb *clusterBuilder) originatingCluster(name string, peerPrefixes ...string) *cluster {
	c := &cluster{Cluster: &clusterv3.Cluster{
		Name: name, AltStatName: name + ";", ConnectTimeout: cb.connectTimeout(), CircuitBreakers: cb.unlimited(),
		ClusterDiscoveryType: &clusterv3.Cluster_Type{Type: clusterv3.Cluster_ORIGINAL_DST},
		LbPolicy:             clusterv3.Cluster_CLUSTER_PROVIDED,
		CleanupInterval:      durationpb.New(time.Minute),
		TransportSocket:      tlsSocket(&tlsv3.UpstreamTlsContext{CommonTlsContext: TunnelTLS(cb.proxy, peerPrefixes...)}),
		LbConfig: &clusterv3.Cluster_OriginalDstLbConfig_{
			OriginalDstLbConfig: &clusterv3.Cluster_OriginalDstLbConfig{UpstreamPortOverride: wrapperspb.UInt32(mesh.HBONEPort)},
		},
	}}
	c.TransportSocket.Name = "tls"
	c.useHTTP2()
	http2 := c.http.GetExplicitHttpConfig().GetHttp2ProtocolOptions()
	http2.AllowConnect = true
	if cb.View.Behaviours.HBONE.Keepalive {
		http2.ConnectionKeepalive = &corev3.KeepaliveSettings{
			Interval: durationpb.New(10 * time.Second), Timeout: durationpb.New(20 * time.Second),
		}
	}
	if size := cb.View.Flags.HBONEStreamWindow; size > 0 {
		http2.InitialStreamWindowSize = wrapperspb.UInt32(size)
	}
	if size := cb.View.Flags.HBONEConnectionWindow; size > 0 {
		http2.InitialConnectionWindowSize = wrapperspb.UInt32(size)
	}
	if cb.View.Behaviours.HBONE.IdleTimeout {
		idle := cmp.Or(cb.View.Config.GetHboneIdleTimeout(), durationpb.New(time.Hour))
		c.http.CommonHttpProtocolOptions = &corev3.HttpProtocolOptions{IdleTimeout: idle}
	}
	return c
}

// tunnelShape is everything about a proxy that tunnelClusters reads.
type tunnelShape struct {
	accepts, refuses, double bool
	eastWest                 bool
	certificates             clientCertificates
	waypointNamespace        string
}

func tunnelShapeOf(p *mesh.Proxy) tunnelShape {
	shape := tunnelShape{accepts: p.AcceptsHBONE(), refuses: refusesHBONE(p), double: p.HasDoubleHBONE(), certificates: serverCertificates(p)}
	if p.Kind == mesh.WaypointProxy {
		shape.waypointNamespace = p.Namespace
		shape.eastWest = p.IsAmbientGateway()
	}
	return shape
}
