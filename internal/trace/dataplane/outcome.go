package dataplane

import (
	"cmp"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Disposition is the general result of a request. The values are ordered from best to worst.
type Disposition = calls.Fate

// The dispositions.
const (
	Delivered   = calls.Answered   // an application received it, or a proxy responded with a status below 400
	LeftMesh    = calls.PassedOn   // it was sent to its original address, without mesh routing or mTLS
	Unknown     = calls.NotJudged  // the result depends on something that is not modeled
	Rejected    = calls.Refused    // an error response or a closed connection
	Unreachable = calls.NotReached // nothing accepts the connection
)

// Reason identifies why a request has an outcome. Decisions use reasons, never messages.
type Reason = result.OutcomeReason

// Reasons for Envoy's outcomes. A request that is delivered normally has no reason.
const (
	DeniedByPolicy    Reason = result.DeniedByPolicy
	RedirectedToHTTPS Reason = result.RedirectedToHTTPS
	Redirected        Reason = result.Redirected
	DirectResponse    Reason = result.DirectResponse
	Passthrough       Reason = result.Passthrough
	RegistryOnly      Reason = "RegistryOnly"
	ReservedPort      Reason = "ReservedPort"
	InvalidToken      Reason = "InvalidToken"
	NoListener        Reason = "NoListener"
	NoFilterChain     Reason = "NoFilterChain"
	NoRoute           Reason = "NoRoute"
	NoCluster         Reason = "NoCluster"
	NoHealthyUpstream Reason = "NoHealthyUpstream"
	SNINotResolved    Reason = "SNINotResolved"
	ProtocolMismatch  Reason = "ProtocolMismatch"
	FaultInjected     Reason = "FaultInjected"
	AuthorizerFailed  Reason = "AuthorizerFailed"
	CalloutFailed     Reason = "CalloutFailed"
	ConfigRejected    Reason = "ConfigRejected"
	InvalidTrustRoots Reason = "InvalidTrustRoots"
	RejectedByProxy   Reason = "RejectedByProxy" // any other error
	NotModeled        Reason = "NotModeled"
)

// Reasons for the outcomes of the other hops, and of connections between proxies.
const (
	NoSuchHost          Reason = "NoSuchHost"
	ServiceNotInInput   Reason = "ServiceNotInInput"
	NoServicePort       Reason = "NoServicePort"
	AllocatedAddress    Reason = "AllocatedAddress"
	NoEndpoints         Reason = "NoEndpoints"
	NoLocalEndpoints    Reason = "NoLocalEndpoints"
	NotExposed          Reason = "NotExposed"
	BalancerRequiresTLS Reason = "BalancerRequiresTLS"
	NoGateway           Reason = "NoGateway"
	NotCaptured         Reason = "NotCaptured"
	CapturedByOtherHost Reason = "CapturedByOtherHost"
	RoutingLoop         Reason = "RoutingLoop"
	WrongServerIdentity Reason = "WrongServerIdentity"
	MTLSWithoutSidecar  Reason = "MTLSWithoutSidecar"
	MTLSToExcludedPort  Reason = "MTLSToExcludedPort"
	MTLSToExternalHost  Reason = "MTLSToExternalHost"
	DoubleTLS           Reason = "DoubleTLS"
	PlaintextToTLSPort  Reason = "PlaintextToTLSPort"
	HeadlessTargetPort  Reason = "HeadlessTargetPort"
	UndeclaredPort      Reason = "UndeclaredPort"
	AmbientMode         Reason = "AmbientMode"
	UnknownToZtunnel    Reason = "UnknownToZtunnel"
	WaypointUnavailable Reason = "WaypointUnavailable"

	PlaintextToStrictVM  Reason = "PlaintextToStrictVM"
	PlaintextToGuardedVM Reason = "PlaintextToGuardedVM"

	BlockedByNetworkPolicy  Reason = "BlockedByNetworkPolicy"
	IstiodBlocked           Reason = "IstiodBlocked"
	DNSBlocked              Reason = "DNSBlocked"
	NetworkPolicyUnknown    Reason = "NetworkPolicyUnknown"
	TLSToPlaintextPort      Reason = "TLSToPlaintextPort"
	CertificateNameMismatch Reason = "CertificateNameMismatch"
	PrivateCertificate      Reason = "PrivateCertificate"
	ServerFirstStall        Reason = "ServerFirstStall"
	DNSProxyRequired        Reason = "DNSProxyRequired"
)

// Reasons why a pod cannot start, stay ready or join the mesh. See StartupProblem.
const (
	InjectionRejected    Reason = "InjectionRejected"
	InitContainerBlocked Reason = "InitContainerBlocked"
	NoClusterDNS         Reason = "NoClusterDNS"
	NodeDNSUnknown       Reason = "NodeDNSUnknown"
	ProxyOutOfMemory     Reason = "ProxyOutOfMemory"
	ProbeFails           Reason = "ProbeFails"
	ProbeMayBeBlocked    Reason = "ProbeMayBeBlocked"
	ZtunnelUntrusted     Reason = "ZtunnelUntrusted"

	RootCertificateUnknown Reason = "RootCertificateUnknown"
)

// Reasons why the next hop cannot process what a proxy sends.
const (
	InvalidRequest        Reason = "InvalidRequest"
	RequestTimeout        Reason = "RequestTimeout"
	ProxyProtocolMismatch Reason = "ProxyProtocolMismatch"
	MTLSNotTerminated     Reason = "MTLSNotTerminated"
	OriginalDestination   Reason = "OriginalDestination"
	EndpointNotResolved   Reason = "EndpointNotResolved"
	UpgradeOverHTTP2      Reason = "UpgradeOverHTTP2"
	MalformedHTTP2        Reason = "MalformedHTTP2"
)

// Reasons for outcomes in meshes with several clusters.
const (
	EndpointsNotInInput   Reason = "EndpointsNotInInput"
	ServiceInOtherCluster Reason = "ServiceInOtherCluster"
	NoNetworkGateway      Reason = "NoNetworkGateway"
	NetworkGatewayDown    Reason = "NetworkGatewayDown"
	NetworkGatewayUnknown Reason = "NetworkGatewayUnknown"
	WrongRemoteIdentity   Reason = "WrongRemoteIdentity"
	ZtunnelInOtherNetwork Reason = "ZtunnelInOtherNetwork"
	RemotePodOutsideMesh  Reason = "RemotePodOutsideMesh"
)

// outcomes defines the disposition and message for each reason that does not come from Envoy.
// The message of an Unknown outcome completes the phrase "depends on".
var outcomes = map[Reason]struct {
	disposition Disposition
	message     string
}{
	EndpointsNotInInput: {Unknown, "whether this Service has endpoints in a cluster that is not in the input (add clusters with " +
		"--remote)"},
	ServiceInOtherCluster: {Unreachable, "the Service exists only in another cluster, so its name does not resolve"},
	NoNetworkGateway: {Unreachable, "the destination pod is in another network, " +
		"but the request does not go through an east-west gateway"},
	NetworkGatewayDown:    {Unreachable, "the east-west gateway has no ready pods"},
	NetworkGatewayUnknown: {Unknown, "whether the destination's network has an east-west gateway that is not in the input"},
	WrongRemoteIdentity:   {Rejected, "the client's ztunnel does not accept the identity that responds from the other network"},
	ZtunnelInOtherNetwork: {Rejected, "ztunnel does not find the Service in its own network, so it cannot use an east-west gateway"},
	RemotePodOutsideMesh:  {Rejected, "the pod in the other network is not in ambient mode, so it cannot accept the tunnel"},

	RootCertificateUnknown: {Unknown, "whether sidecars can start in a namespace that discoverySelectors exclude"},

	InjectionRejected:    {Unreachable, "a pod is rejected at admission"},
	InitContainerBlocked: {Unreachable, "a pod cannot start, because its init container needs the sidecar"},
	NoClusterDNS:         {Unreachable, "a pod does not use the cluster's DNS"},
	NodeDNSUnknown:       {Unknown, "whether the node's resolver knows the name of istiod"},
	ProxyOutOfMemory:     {Unreachable, "a proxy cannot start within its memory limit"},
	ProbeFails:           {Unreachable, "a pod is never ready, because its sidecar rejects the kubelet's probe"},
	ProbeMayBeBlocked:    {Unknown, "whether the network plugin applies NetworkPolicies to the kubelet's probes"},
	ZtunnelUntrusted:     {Unreachable, "istiod issues no certificates to ztunnel"},

	NoSuchHost:          {Unreachable, "no Service or pod with this name"},
	ServiceNotInInput:   {Unknown, "whether the cluster has this Service, which is not in the input"},
	NoServicePort:       {Unreachable, "the Service has no such port"},
	AllocatedAddress:    {Unreachable, "the host resolves to an address that Istio allocated, which no server has"},
	NoEndpoints:         {Unreachable, "the Service has no ready endpoints"},
	NoLocalEndpoints:    {Unreachable, "the Service has no ready endpoints on the client's node"},
	NotExposed:          {Unreachable, "no Service exposes this port"},
	BalancerRequiresTLS: {Rejected, "the load balancer accepts only TLS on this port"},
	NoGateway:           {Unreachable, "no gateway serves this host"},
	NotCaptured:         {LeftMesh, "not captured by a sidecar"},
	CapturedByOtherHost: {Rejected, "the proxy sends all traffic on this port to another service, because that service has no IP address"},
	RoutingLoop:         {Rejected, "routing loop"},
	WrongServerIdentity: {Rejected, "the server does not have the identity that the client expects"},
	MTLSWithoutSidecar:  {Rejected, "mTLS to a pod without a sidecar"},
	MTLSToExcludedPort:  {Rejected, "mTLS to a port that bypasses the sidecar"},
	MTLSToExternalHost:  {Rejected, "Istio mTLS to a server outside the mesh"},
	DoubleTLS:           {Rejected, "TLS origination for a connection that already uses TLS"},
	PlaintextToTLSPort:  {Unknown, "whether the application accepts plaintext on a TLS port"},
	HeadlessTargetPort:  {Rejected, "the Service is headless, so its port is not translated to the targetPort that its pods listen on"},
	UndeclaredPort:      {Delivered, "no container declares the port"},
	AmbientMode:         {Unknown, "how ztunnel behaves when istiod does not have ambient mode enabled (PILOT_ENABLE_AMBIENT)"},
	UnknownToZtunnel:    {Rejected, "istiod ignores an ambient pod, because discoverySelectors exclude its namespace"},
	WaypointUnavailable: {Rejected, "the waypoint has no ready pods"},

	RequestTimeout:      {Rejected, "an injected delay exceeds the timeout of an earlier proxy"},
	MTLSNotTerminated:   {Rejected, "the server's sidecar passes Istio mTLS to the application"},
	OriginalDestination: {Rejected, "a route to a headless Service sends the request to the address that the client requested"},
	UpgradeOverHTTP2:    {Unknown, "whether the application accepts a protocol upgrade, such as WebSocket, over HTTP/2 (RFC 8441)"},
	MalformedHTTP2:      {Rejected, "a route adds a header that HTTP/2 forbids"},
	EndpointNotResolved: {Rejected, "the DNS name of the endpoint does not resolve"},

	PlaintextToStrictVM:  {Rejected, "plaintext to a virtual machine whose sidecar requires mutual TLS"},
	PlaintextToGuardedVM: {Unknown, "whether the virtual machine's AuthorizationPolicies allow a client without an identity"},

	BlockedByNetworkPolicy:  {Unreachable, "a NetworkPolicy blocks the connection"},
	IstiodBlocked:           {Unreachable, "a NetworkPolicy blocks the connection from a proxy to istiod"},
	DNSBlocked:              {Unreachable, "a NetworkPolicy blocks DNS queries"},
	NetworkPolicyUnknown:    {Unknown, "whether a NetworkPolicy allows the connection"},
	TLSToPlaintextPort:      {Rejected, "TLS origination to plaintext port 80"},
	CertificateNameMismatch: {Unknown, "whether the backend's certificate is valid for the request's Host header"},
	PrivateCertificate:      {Unknown, "whether the system CAs trust the certificate of a cluster-internal host"},
	ServerFirstStall: {Unknown, "whether the port uses a server-first protocol (such as MySQL), " +
		"whose connections hang during protocol detection"},
	DNSProxyRequired: {Unknown, "whether the host resolves without Istio's DNS proxy"},
}

// Outcome is the result of a request.
type Outcome struct {
	calls.Outcome // status, response flag and details
	Reason        Reason
	// ContainerPort is the port on which a pod received the request. It is 0 if no pod did, or if
	// the pod declares no application ports.
	ContainerPort int
	// DeniedByZtunnel marks a denial by the destination's ztunnel. Details is then a message for users.
	DeniedByZtunnel bool
	// LeavesMeshIfResolved marks passthrough traffic whose outcome is unknown because its host might not resolve.
	LeavesMeshIfResolved bool
}

// Disposition returns the general result, given that the model's assumptions are true.
func (o *Outcome) Disposition() Disposition { return o.Fate }

// Verdict returns the disposition that commands report. Kubernetes does not require containers to
// declare their ports, so delivery to an undeclared port is neither a success nor a proven failure.
func (o *Outcome) Verdict() Disposition {
	if o.Reason == UndeclaredPort {
		return Unknown
	}
	return o.Fate
}

// Failed reports whether the request was rejected or its destination was unreachable.
func (o *Outcome) Failed() bool { return o.Fate >= Rejected }

// Succeeded reports whether the request was delivered or left the mesh.
func (o *Outcome) Succeeded() bool { return o.Fate <= LeftMesh }

// outcomeFor returns the outcome for a reason. The empty reason yields a normal delivery.
func outcomeFor(reason Reason) Outcome {
	o := outcomes[reason]
	return Outcome{Outcome: calls.Outcome{Fate: o.disposition, Details: o.message}, Reason: reason}
}

var reasonByFlag = map[string]Reason{
	"NR": NoRoute, "NC": NoCluster, "UH": NoHealthyUpstream, "DPE": ProtocolMismatch, "UPE": ProtocolMismatch,
	"FI": FaultInjected, "UAEX": AuthorizerFailed,
}

// envoyReason classifies Envoy's result by its response flag and response code details.
func envoyReason(received *calls.Call, b *calls.Branch) Reason {
	o, route := &b.Outcome, b.At(calls.Route)
	host, _, _ := strings.Cut(received.Authority, ":")
	switch {
	case o.Fate == LeftMesh:
		return Passthrough
	case o.Fate == Unknown:
		return NotModeled
	case o.Fate == Unreachable:
		return NoListener
	case b.Upstream != nil:
		return ""
	case o.InvalidRequest() != "":
		return InvalidRequest
	case o.Details == calls.UnexpectedProxyHeader, o.Details == calls.MissingProxyHeader:
		return ProxyProtocolMismatch
	case o.Location != "" && o.Fate == Rejected: // a gRPC client cannot follow it
		return DirectResponse
	case o.Location == "https://"+host+cmp.Or(received.Path, "/"):
		return RedirectedToHTTPS
	case o.Location != "":
		return Redirected
	case o.Cluster == envoy.BlackHoleCluster && guardsOwnPort(b):
		return ReservedPort
	case o.Cluster == envoy.BlackHoleCluster && isOutboundConnection(b), route != nil && route.Name == "block_all":
		return RegistryOnly
	case o.Details == calls.UnresolvedServerName:
		return SNINotResolved
	case o.Fate == Delivered, o.Details == "direct_response":
		return DirectResponse
	case o.Details == calls.InvalidTrustRoots:
		return InvalidTrustRoots
	case o.Details == "filter_chain_not_found":
		return NoFilterChain
	case strings.HasPrefix(o.Details, "rbac_access_denied"):
		return DeniedByPolicy
	case strings.HasPrefix(o.Details, "jwt_authn_access_denied"):
		return InvalidToken
	}
	return cmp.Or(reasonByFlag[o.Flag], RejectedByProxy)
}

// guardsOwnPort reports whether a connection reached the filter chain that closes connections to a port of the sidecar itself.
func guardsOwnPort(b *calls.Branch) bool {
	chain, _ := cmp.Or(b.At(calls.Chain), &calls.Step{}).Message.(*listenerv3.FilterChain)
	return strings.HasSuffix(chain.GetName(), "-blackhole") && chain.GetFilterChainMatch().GetDestinationPort() != nil
}

// isOutboundConnection reports whether the outbound traffic policy can have chosen the cluster. For HTTP, it chooses a route instead.
func isOutboundConnection(b *calls.Branch) bool {
	listener, _ := cmp.Or(b.At(calls.Listener), &calls.Step{}).Message.(*listenerv3.Listener)
	return b.At(calls.Route) == nil && listener.GetTrafficDirection() == corev3.TrafficDirection_OUTBOUND
}
