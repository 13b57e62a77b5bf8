package cluster

import (
	"slices"

	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/compliance"
)

// serverCertificates returns the files that replace a proxy's workload certificate, if its metadata names any.
func serverCertificates(p *mesh.Proxy) clientCertificates {
	raw := p.Metadata.Raw
	return clientCertificates{raw["TLS_SERVER_CERT_CHAIN"], raw["TLS_SERVER_KEY"], raw["TLS_SERVER_ROOT_CERT"]}
}

// CertificateSecret refers to a certificate that the agent reads from files or, without them, to the workload certificate.
func CertificateSecret(p *mesh.Proxy, certificateFile, keyFile string) *tlsv3.SdsSecretConfig {
	if certificateFile == "" || keyFile == "" {
		return envoy.SDSSecret("default", envoy.SDSAgent)
	}
	return envoy.SDSSecret("file-cert:"+certificateFile+"~"+keyFile, fileSDS(p))
}

// RootSecret refers to root certificates that the agent reads from a file or, without one, to the mesh's roots.
func RootSecret(p *mesh.Proxy, file string) *tlsv3.SdsSecretConfig {
	if file == "" {
		return envoy.SDSSecret("ROOTCA", envoy.SDSAgent)
	}
	return envoy.SDSSecret("file-root:"+file, fileSDS(p))
}

func fileSDS(p *mesh.Proxy) string {
	if p.Metadata.Raw[FileSocket] == "true" {
		return envoy.SDSFiles
	}
	return envoy.SDSAgent
}

// TrustDomainMatchers match the identities in the mesh's trust domains. There are none with PILOT_SKIP_VALIDATE_TRUST_DOMAIN.
func TrustDomainMatchers(view *mesh.View) (out []*matcherv3.StringMatcher) {
	if view.Flags.SkipValidateTrustDomain {
		return nil
	}
	domains := append([]string{view.Config.GetTrustDomain()}, view.Config.GetTrustDomainAliases()...)
	for _, ca := range view.Config.GetCaCertificates() {
		domains = append(domains, ca.GetTrustDomains()...)
	}
	for i, domain := range domains {
		if domain != "" && !slices.Contains(domains[:i], domain) {
			out = append(out, envoy.PrefixMatcher("spiffe://"+domain+"/", false))
		}
	}
	return out
}

// TunnelTLS is the TLS context of both ends of an HBONE tunnel. It accepts the identities in the mesh's trust domains,
// and those with one of the prefixes.
func TunnelTLS(p *mesh.Proxy, peerPrefixes ...string) *tlsv3.CommonTlsContext {
	files, common := serverCertificates(p), commonTLS()
	common.AlpnProtocols = []string{"h2"}
	common.TlsParams.TlsMinimumProtocolVersion = tlsv3.TlsParameters_TLSv1_3
	common.TlsCertificateSdsSecretConfigs = []*tlsv3.SdsSecretConfig{CertificateSecret(p, files.chain, files.key)}
	common.ValidationContextType = validation(nil, RootSecret(p, files.root), "")
	peers := TrustDomainMatchers(p.View)
	for _, prefix := range peerPrefixes {
		peers = append(peers, envoy.PrefixMatcher(prefix, false))
	}
	check := common.GetCombinedValidationContext().GetDefaultValidationContext()
	for _, peer := range peers {
		check.MatchTypedSubjectAltNames = append(check.MatchTypedSubjectAltNames,
			&tlsv3.SubjectAltNameMatcher{SanType: tlsv3.SubjectAltNameMatcher_URI, Matcher: peer})
	}
	compliance.Enforce(p.View, common)
	return common
}
