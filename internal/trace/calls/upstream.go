package calls

import (
	"net/netip"
	"regexp"
	"slices"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
)

// Upstream is what leaves the proxy, and to whom.
type Upstream struct {
	Cluster *clusterv3.Cluster
	// Request is the call after all rewrites, in the protocol that endpoints are
	// spoken to.
	Request Call
	// Endpoints take the call, at least one. Some clusters have none of their own:
	// the call goes to the address that was called, or to the host that it names.
	Endpoints   []Endpoint
	standby     []Endpoint
	istioALPN   bool
	httpOptions *corev3.UpstreamHttpProtocolOptions
	client      netip.Addr // for a PROXY protocol header
	replies     *replies
	// Connection tells that the proxy passes bytes on: it makes no response of its own.
	Connection bool
}

// Call is the call as the proxy of an endpoint receives it. source is the caller's
// own address, identity the URI SAN of its certificate.
func (u *Upstream) Call(to Endpoint, source netip.AddrPort, identity string) Call {
	c := u.Request
	c.Via, c.Source, c.Destination, c.State = Inbound, source, to.Address, nil
	if c.FromProxy = true; to.ProxyProtocol {
		c.ProxyHeader = &ProxyHeader{u.client}
	}
	c.Tunnel = to.OpenTunnel(identity)
	if to.Forwarded && u.Request.Tunnel != nil {
		c.Tunnel.Identity = u.Request.Tunnel.Identity
	}
	if to.TLS != nil {
		c.TLS = append([]TLS{u.clientTLS(to.TLS, identity)}, c.TLS...)
	}
	return c
}

// Trusts tells whether the proxy takes a server for the one that it means, whose certificate
// is signed by the mesh and has this URI SAN. Of certificates that others sign nothing is
// known: those it trusts.
func (u *Upstream) Trusts(to Endpoint, identity string) bool {
	if !OfMesh(to.TLS) {
		return true
	}
	names := accepted(to.TLS.GetCommonTlsContext())
	reader := &Proxy{expressions: map[string]*regexp.Regexp{}, memo: &memo{}}
	return len(names) == 0 || slices.ContainsFunc(names, func(m *nameMatcher) bool { return reader.text(m, identity) != no })
}

// OfMesh tells whether a proxy opens TLS to servers whose certificates the mesh has signed:
// istiod names its root so (Istio pilot/pkg/security/model/authentication.go).
func OfMesh(config *tlsv3.UpstreamTlsContext) bool {
	return trustRoots(config) == "ROOTCA"
}

// clientTLS is how the proxy opens TLS.
func (u *Upstream) clientTLS(config *tlsv3.UpstreamTlsContext, identity string) TLS {
	common := config.GetCommonTlsContext()
	out := TLS{ServerName: u.serverName(config), ALPN: common.GetAlpnProtocols()}
	if len(common.GetTlsCertificates())+len(common.GetTlsCertificateSdsSecretConfigs()) > 0 {
		out.Certificate, out.Identity = true, identity
	}
	// Istio's filter istio.alpn tells the server's proxy what is spoken inside
	// (its configuration is a message of Istio's own Envoy, and always the same).
	if u.istioALPN && u.Request.Protocol != TCP {
		out.ALPN = IstioALPN(u.Request.Protocol)
	}
	return out
}

// IstioALPN is what a sidecar's clients offer to another one, by what is spoken inside
// (Istio pilot/pkg/networking/util/util.go ALPNInMesh…, and its filter istio.alpn).
func IstioALPN(inside Protocol) []string {
	switch inside {
	case HTTP1:
		return []string{"istio-http/1.1", "istio", "http/1.1"}
	case HTTP2:
		return []string{"istio-h2", "istio", "h2"}
	}
	return []string{"istio-peer-exchange", "istio"}
}

// Behind is the outcome for the caller when the proxy at the endpoint ended the
// call like that.
func (o Outcome) Behind(server Branch, u *Upstream, to Endpoint) Outcome {
	out := server.Outcome
	out.Cluster = o.Cluster
	switch {
	case out.Fate == Answered && out.Status == 0 || out.Fate == PassedOn:
		return o
	case out.Fate == NotJudged || out.Status != 0 && (out.Flag != "DPE" || out.InvalidRequest() != ""):
		out.Flag = "" // the caller's proxy passes a response on, without a flag of its own
		return out
	case u.Connection || u.Request.Protocol == TCP || len(u.Request.TLS) > 0: // what is inside of TLS the proxy does not see
		out.Status = 0
		return out
	case out.Details == UnexpectedProxyHeader && out.Status != 0 && to.TLS == nil: // the server responds in HTTP/1.1
		out.Flag = ""
		if u.Request.Protocol != HTTP2 {
			return out
		}
		out.Status, out.Flag = 502, "UPE"
		return u.replies.mapped(out)
	case server.Outcome.Fate == NotReached:
		out.Flag = "UF" // the connection is refused
	case out.Details == "http2.unexpected_underscore" || out.Details == "http2.too_many_headers":
		out.Flag = "UR" // the server resets only this stream
	case out.Details == NoClientCertificate || out.Details == WrongClientCertificate:
		out.Flag = "UC" // in TLS 1.3, the client completes the handshake before the server checks its certificate
	case to.TLS != nil && (len(server.Steps) == 0 || server.Steps[len(server.Steps)-1].Stage <= Chain):
		out.Flag = "UF" // the handshake fails: there is no connection
	default:
		out.Flag = "UC"
	}
	out.Status = 503
	return u.replies.mapped(out)
}
