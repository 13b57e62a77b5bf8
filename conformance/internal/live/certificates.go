//go:build linux

package live

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net/url"
	"strings"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/types/known/anypb"
	ca "istio.io/api/security/v1alpha1"
	"istio.io/istio/security/pkg/pki/util"
)

// authority signs every certificate of a run. Except for ztunnel's, they share its throwaway key.
type authority struct {
	ca.UnimplementedIstioCertificateServiceServer
	key             *ecdsa.PrivateKey
	template        *x509.Certificate
	rootPEM, keyPEM []byte
}

func newAuthority() (a *authority, err error) {
	a = &authority{template: &x509.Certificate{
		Subject: pkix.Name{Organization: []string{"test"}}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}}
	if a.key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
		return nil, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(a.key)
	if err != nil {
		return nil, err
	}
	a.keyPEM = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})
	a.rootPEM, err = a.sign(a.template)
	return a, err
}

func (a *authority) sign(c *x509.Certificate) ([]byte, error) {
	c.NotBefore, c.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(24*time.Hour)
	der, err := x509.CreateCertificate(rand.Reader, c, a.template, cmp.Or[any](c.PublicKey, a.key.Public()), a.key)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), err
}

// CreateCertificate signs a request from ztunnel, for any identity.
func (a *authority) CreateCertificate(_ context.Context, r *ca.IstioCertificateRequest) (*ca.IstioCertificateResponse, error) {
	request, err := util.ParsePemEncodedCSR([]byte(r.GetCsr()))
	if err != nil {
		return nil, err
	}
	leaf, err := a.sign(&x509.Certificate{URIs: request.URIs, PublicKey: request.PublicKey})
	return &ca.IstioCertificateResponse{CertChain: []string{string(leaf), string(a.rootPEM)}}, err
}

// issue returns a certificate for a SPIFFE ID, or for a web server if the identity is empty.
func (a *authority) issue(identity string) ([]byte, error) {
	if identity == "" {
		return a.sign(&x509.Certificate{DNSNames: []string{"server.test"}})
	}
	id, err := url.Parse(identity)
	if err != nil {
		return nil, err
	}
	return a.sign(&x509.Certificate{URIs: []*url.URL{id}})
}

// secret returns an SDS resource for a proxy, by istiod's naming conventions.
func (a *authority) secret(name, identity string) (*anypb.Any, error) {
	inline := func(text []byte) *corev3.DataSource {
		return &corev3.DataSource{Specifier: &corev3.DataSource_InlineBytes{InlineBytes: text}}
	}
	if name == "ROOTCA" || strings.HasPrefix(name, "file-root") || strings.HasSuffix(name, "-cacert") {
		roots := &tlsv3.CertificateValidationContext{TrustedCa: inline(a.rootPEM)}
		return anypb.New(&tlsv3.Secret{Name: name, Type: &tlsv3.Secret_ValidationContext{ValidationContext: roots}})
	}
	if name != "default" {
		identity = ""
	}
	chain, err := a.issue(identity)
	if err != nil {
		return nil, err
	}
	certificate := &tlsv3.TlsCertificate{CertificateChain: inline(chain), PrivateKey: inline(a.keyPEM)}
	return anypb.New(&tlsv3.Secret{Name: name, Type: &tlsv3.Secret_TlsCertificate{TlsCertificate: certificate}})
}
