package calls

import (
	"cmp"
	"net/netip"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	internalv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/internal_upstream/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
)

// invalidSecret is the SDS name that istiod sends for an unusable certificate reference. It never serves this secret.
const invalidSecret = "invalid://"

// SystemRoots is the SDS name of the public CA bundle in the proxy image.
const SystemRoots = "file-root:system"

// Origination describes the TLS that a proxy starts to an endpoint.
type Origination struct {
	Mode              string // as in a DestinationRule: DISABLE, SIMPLE, MUTUAL or ISTIO_MUTUAL
	SNI               string
	TrustRoots        string // SDS name or file; empty: the server is not verified
	ClientCertificate string // SDS name or file
	SubjectAltNames   []string
	// VerifiesHost is true if SubjectAltNames comes from the request's Host header (auto_san_validation).
	VerifiesHost bool
}

// Origination returns the TLS settings for one of the upstream's endpoints.
func (u *Upstream) Origination(to Endpoint) Origination {
	if to.TLS == nil {
		return Origination{Mode: "DISABLE"}
	}
	common := to.TLS.GetCommonTlsContext()
	o := Origination{Mode: "SIMPLE", SNI: u.serverName(to.TLS), TrustRoots: trustRoots(to.TLS)}
	if secrets := common.GetTlsCertificateSdsSecretConfigs(); len(secrets) > 0 {
		o.Mode, o.ClientCertificate = "MUTUAL", secrets[0].GetName()
	} else if files := common.GetTlsCertificates(); len(files) > 0 {
		o.Mode, o.ClientCertificate = "MUTUAL", files[0].GetCertificateChain().GetFilename()
	}
	if o.ClientCertificate != "" && OfMesh(to.TLS) {
		o.Mode = "ISTIO_MUTUAL"
	}
	if u.httpOptions.GetAutoSanValidation() && !u.Connection {
		host, _ := splitPort(u.Request.Authority)
		o.SubjectAltNames, o.VerifiesHost = []string{host}, true
		return o
	}
	for _, m := range accepted(common) {
		o.SubjectAltNames = append(o.SubjectAltNames, cmp.Or(m.GetExact(), m.GetSafeRegex().GetRegex(), m.GetPrefix()+"*"+m.GetSuffix()))
	}
	return o
}

// AlwaysUsesTLS reports whether a cluster uses TLS regardless of the endpoint, as opposed to automatic mutual TLS.
// With ambient mode enabled, istiod moves a DestinationRule's TLS settings to the last transport socket match.
func AlwaysUsesTLS(c *clusterv3.Cluster) bool {
	socket := c.GetTransportSocket()
	if matches := c.GetTransportSocketMatches(); len(matches) > 0 {
		return transportOf(matches[len(matches)-1].GetTransportSocket()).tls != nil
	}
	t := transportOf(socket)
	return t.tls != nil || socket != nil && !t.proxyProtocol &&
		!socket.GetTypedConfig().MessageIs((*internalv3.InternalUpstreamTransport)(nil))
}

// serverName returns the SNI. With auto_sni, Envoy's router uses the request's host unless it is an IP address.
func (u *Upstream) serverName(config *tlsv3.UpstreamTlsContext) string {
	if u.httpOptions.GetAutoSni() && !u.Connection {
		host, _ := splitPort(u.Request.Authority)
		if address, _ := netip.ParseAddr(host); !address.IsValid() {
			return host
		}
	}
	return config.GetSni()
}

func trustRoots(config *tlsv3.UpstreamTlsContext) string {
	common := config.GetCommonTlsContext()
	return cmp.Or(common.GetCombinedValidationContext().GetValidationContextSdsSecretConfig().GetName(),
		common.GetValidationContextSdsSecretConfig().GetName(), common.GetValidationContext().GetTrustedCa().GetFilename())
}
