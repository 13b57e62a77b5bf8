package envoycheck

import (
	"crypto/tls"
	"testing"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/proto"
)

// Envoy builds a TLS context during validation only if its secrets are static, and it rejects a server certificate without a name.
func TestStaticCopyOfTLSListener(t *testing.T) {
	listener := decoded(t, `
filter_chains:
- transport_socket:
    name: tls
    typed_config:
      "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.DownstreamTlsContext
      common_tls_context:
        tls_certificate_sds_secret_configs: [{name: "kubernetes://shop", sds_config: {ads: {}}}]
        combined_validation_context: {validation_context_sds_secret_config: {name: ROOTCA, sds_config: {ads: {}}}}`, &listenerv3.Listener{})
	original := proto.Clone(listener)
	base, err := newBootstrap()
	if err != nil {
		t.Fatal(err)
	}
	static := (&staticCopy{base: base}).bootstrap([]proto.Message{listener}).GetStaticResources()
	if !proto.Equal(listener, original) {
		t.Error("the predicted listener was modified")
	}
	context := &tlsv3.DownstreamTlsContext{}
	if err := static.GetListeners()[0].GetFilterChains()[0].GetTransportSocket().GetTypedConfig().UnmarshalTo(context); err != nil {
		t.Fatal(err)
	}
	secret := func(reference *tlsv3.SdsSecretConfig) *tlsv3.Secret {
		for _, s := range static.GetSecrets() {
			if s.GetName() == reference.GetName() && reference.GetSdsConfig() == nil {
				return s
			}
		}
		t.Fatalf("%v is not a static secret", reference)
		return nil
	}
	common := context.GetCommonTlsContext()
	if secret(common.GetCombinedValidationContext().GetValidationContextSdsSecretConfig()).GetValidationContext().GetTrustedCa() == nil {
		t.Error("the validation context has no root certificate")
	}
	own := secret(common.GetTlsCertificateSdsSecretConfigs()[0]).GetTlsCertificate()
	pair, err := tls.X509KeyPair([]byte(own.GetCertificateChain().GetInlineString()), []byte(own.GetPrivateKey().GetInlineString()))
	if err != nil || len(pair.Leaf.DNSNames) == 0 {
		t.Errorf("the server certificate is invalid or has no name: %v", err)
	}
}
