package envoycheck

import (
	"slices"
	"strings"
)

// The names that BoringSSL accepts. TLS 1.3 cipher suites cannot be configured.
var (
	curves = strings.Fields(`P-224 P-256 P-384 P-521 X25519 X25519MLKEM768 X25519Kyber768Draft00 MLKEM1024 secp224r1 prime256v1 secp384r1
		secp521r1 x25519`)
	cipherAliases = strings.Fields(`DEFAULT ALL HIGH FIPS kRSA kECDHE kEECDH ECDH kPSK aRSA aECDSA ECDSA aPSK ECDHE EECDH RSA PSK 3DES AES
		AES128 AES256 AESGCM CHACHA20 SHA SHA1 SHA256 SSLv3 TLSv1 TLSv1.2`)
	cipherSuites = strings.Fields(`ECDHE-ECDSA-AES128-GCM-SHA256 ECDHE-RSA-AES128-GCM-SHA256 ECDHE-ECDSA-AES256-GCM-SHA384
		ECDHE-RSA-AES256-GCM-SHA384 ECDHE-ECDSA-CHACHA20-POLY1305 ECDHE-RSA-CHACHA20-POLY1305 ECDHE-PSK-CHACHA20-POLY1305
		ECDHE-ECDSA-AES128-SHA ECDHE-RSA-AES128-SHA ECDHE-PSK-AES128-CBC-SHA ECDHE-ECDSA-AES256-SHA ECDHE-RSA-AES256-SHA
		ECDHE-PSK-AES256-CBC-SHA AES128-GCM-SHA256 AES256-GCM-SHA384 AES128-SHA PSK-AES128-CBC-SHA AES256-SHA PSK-AES256-CBC-SHA DES-CBC3-SHA
		ECDHE-RSA-AES128-SHA256 ECDHE-ECDSA-AES128-SHA256

		TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256 TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
		TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384 TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256
		TLS_ECDHE_PSK_WITH_AES_128_CBC_SHA TLS_ECDHE_PSK_WITH_AES_256_CBC_SHA TLS_ECDHE_PSK_WITH_CHACHA20_POLY1305_SHA256
		TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256 TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
		TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384 TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256
		TLS_PSK_WITH_AES_128_CBC_SHA TLS_PSK_WITH_AES_256_CBC_SHA TLS_RSA_WITH_3DES_EDE_CBC_SHA TLS_RSA_WITH_AES_128_CBC_SHA
		TLS_RSA_WITH_AES_128_GCM_SHA256 TLS_RSA_WITH_AES_256_CBC_SHA TLS_RSA_WITH_AES_256_GCM_SHA384`)
)

// TLSParameters returns a problem if BoringSSL does not know a cipher suite or a curve. It does not check rules with an operator.
func TLSParameters(suites, ecdhCurves []string) *Problem {
	for _, name := range strings.FieldsFunc(strings.Join(suites, ":"), func(c rune) bool { return strings.ContainsRune(":[|]", c) }) {
		isRule := name[0] == '-' || strings.ContainsAny(name, "!+@")
		if !isRule && !slices.Contains(cipherSuites, name) && !slices.Contains(cipherAliases, name) {
			return problemf(name, "%q is not a TLS 1.2 cipher suite that Envoy supports", name)
		}
	}
	for _, name := range strings.FieldsFunc(strings.Join(ecdhCurves, ":"), func(c rune) bool { return c == ':' }) {
		if !slices.Contains(curves, name) {
			return problemf(name, "%q is not an ECDH curve that Envoy supports; use P-256, P-384, P-521, X25519 or X25519MLKEM768", name)
		}
	}
	return nil
}
