package mesh

import (
	"slices"
	"strings"
)

// HBONEBehaviors are the differences between Istio versions in Envoy's configuration for HBONE and waypoints.
type HBONEBehaviors struct {
	IdleTimeout             bool // AMB-10: tunnels have meshConfig.hboneIdleTimeout
	DisableExchange         bool // AMB-11: a cluster whose endpoints all accept HBONE has the metadata disable_mx
	AuthorityState          bool // AMB-13: connect_terminate stores the CONNECT authority in filter state
	HashableState           bool // AMB-13: connection pools are separated by the strings in that filter state
	TerminationLogs         bool // AMB-13: connect_terminate has access logs
	InternalCircuitBreakers bool // AMB-13: the clusters of internal listeners have circuit breakers
	SourceAddressState      bool // AMB-13: ipBlocks match the tunnel's client; before, they never matched inside a tunnel
	CustomPolicyState       bool // AMB-13: a sidecar's CUSTOM policies also match the tunnel's client
	SidecarIdentityHeader   bool // AMB-13: sidecars add the tunnel's client to x-forwarded-client-cert
	DoubleHBONE             bool // WP-7: waypoints have the resources for nested tunnels
	SkipTrustDomain         bool // WP-7: PILOT_SKIP_VALIDATE_TRUST_DOMAIN also turns off the check of the namespace
	ClientProtocol          bool // WP-8: on a port without a declared protocol, waypoints keep the client's HTTP version
	HostMetadata            bool // WP-8: the endpoint's Istio metadata is passed to the tunnel
	DynamicDNS              bool // WP-8: waypoints resolve wildcard hosts on HTTP ports
	DynamicDNSForTLS        bool // WP-8: and on TLS ports, or omit those ports
	ServiceJWKS             bool // WP-9: policies that target a service also keep the cluster for their JWKS
	InspectorForTLSPorts    bool // WP-11: a TLS inspector is added if any port uses TLS; before, if any port did not
	ClientIdentityHeader    bool // WP-11: the annotation ambient.istio.io/xfcc-include-client-identity is read
	DropSourceLabels        bool // WP-12: matches with sourceLabels are dropped; before, the labels were ignored
	SidecarRouteSemantics   bool // WP-12: match.gateways, match.sourceNamespace and consistent hashing apply
	TCPRoutes               bool // WP-12: tcp and tls routes apply
	MergedRoutes            bool // WP-12: all matching VirtualServices apply, not only the first
	OutboundDefaultRoute    bool // WP-12: the default route has a client's retry policy
	DefaultRouteHash        bool // WP-12: the default route has the DestinationRule's consistent hash
	SkipUnaddressed         bool // WP-11: a service without an address in the waypoint's IP family has no matcher; before, an invalid one
	ServiceExtensions       bool // WP-13: ECDS serves the WasmPlugins in the namespaces of a waypoint's services
	GatewayClassPolicies    bool // WP-13: targetRefs can name the GatewayClass
	PeerTraceTags           bool // WP-13: spans describe the source and destination workloads
	ServiceTelemetry        bool // WP-13: the Telemetry resources of a service's namespace apply

	OwnTelemetry bool // WP-13: those that target the waypoint also apply to the services of other namespaces

	Keepalive                bool // AMB-10: tunnels send HTTP/2 pings
	MarksAllTunnels          bool // WP-10: the endpoints of inbound-vip clusters also have the metadata tunnel: http
	SkipsEmptyDNSClusters    bool // PANIC-2: a waypoint omits a DNS cluster without endpoints; before, istiod panicked
	ServiceSpans             bool // WP-13: OpenTelemetry and Datadog spans have the service's host name, not the waypoint's name
	nestingNeedsMultiNetwork bool // WP-7: DoubleHBONE requires AMBIENT_ENABLE_MULTI_NETWORK
	connectWait              bool // AMB-10: ISTIO_META_ENABLE_HBONE_CONNECT_WAIT exists
}

const (
	managedGatewayLabel = "gateway.istio.io/managed"
	gatewayController   = "istio.io-gateway-controller"
	waypointController  = "istio.io-mesh-controller"
	eastWestController  = "istio.io-eastwest-controller"
)

// IsWaypoint reports whether the workload is a pod of a waypoint that istiod deployed.
func (b *Backend) IsWaypoint() bool { return b.Labels.Get(managedGatewayLabel) == waypointController }

// HasTunnelLabel reports whether the workload declares that it terminates HBONE itself.
func (b *Backend) HasTunnelLabel() bool {
	protocols := b.Labels.Get("networking.istio.io/tunnel")
	return protocols != "" && slices.Contains(strings.Split(protocols, ","), "http")
}

// AcceptsHBONE reports whether an Envoy proxy listens for HBONE tunnels (AMB-13).
func (p *Proxy) AcceptsHBONE() bool {
	return p.Kind == WaypointProxy || p.Kind == SidecarProxy && p.View.Flags.SidecarHBONEListening && p.Metadata.IsTrue("ENABLE_HBONE")
}

// HasDoubleHBONE reports whether a proxy has the listeners and clusters for nested tunnels to other networks (WP-7).
func (p *Proxy) HasDoubleHBONE() bool {
	if p.IsIngress() {
		flags := &p.View.Flags
		return p.View.SharesGlobalServices() && flags.IngressMultiNetwork && flags.SendHBONE && !p.Metadata.IsTrue("DISABLE_HBONE_SEND")
	}
	behaviors := &p.View.Behaviours.HBONE
	isEnabled := behaviors.DoubleHBONE && (p.View.Flags.AmbientMultiNetwork || !behaviors.nestingNeedsMultiNetwork)
	return p.Kind == WaypointProxy && isEnabled && p.View.Flags.WaypointMultiNetwork &&
		p.Labels.Get(managedGatewayLabel) == waypointController
}

// waitsForConnect reports whether a proxy opts in to waiting for the response to CONNECT (Istio's HBONEConnectWaitEnabled).
func (p *Proxy) waitsForConnect() bool {
	if !p.View.Behaviours.HBONE.connectWait || !p.Metadata.IsTrue("ENABLE_HBONE_CONNECT_WAIT") {
		return false
	}
	opensTunnels := (p.Kind == WaypointProxy || p.View.Flags.SendHBONE) && !p.Metadata.IsTrue("DISABLE_HBONE_SEND")
	return opensTunnels && !p.IsAmbientGateway() && (!p.View.Flags.AmbientMultiNetwork || p.HasDoubleHBONE())
}

// IsIngress reports whether istiod recognizes a gateway as an ingress by its labels (AMC-9).
func (p *Proxy) IsIngress() bool {
	return p.Kind == RouterProxy && (p.Labels.Get(managedGatewayLabel) == gatewayController || p.Labels.Get("istio") == "ingressgateway")
}

// ForwardsClientIdentity reports whether a waypoint writes the client's identity to x-forwarded-client-cert.
func (p *Proxy) ForwardsClientIdentity() bool {
	return p.View.Behaviours.HBONE.ClientIdentityHeader &&
		strings.EqualFold(p.Pod.Annotations["ambient.istio.io/xfcc-include-client-identity"], "true")
}
