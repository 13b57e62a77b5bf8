package envoycheck

import (
	"crypto/ecdh"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// isPlaceholderJWKS reports whether a key set stands for keys that istiod would fetch. Placeholders are not JSON, or are padded.
func isPlaceholderJWKS(text string) bool {
	return !json.Valid([]byte(text)) || strings.HasPrefix(text, `{"keys":[{"kty":"RSA"}]} `)
}

// JWKS returns a problem if an inline JWKS has no key that Envoy can use. Envoy skips the others (source/common/jwt/jwks.cc).
func JWKS(text string) *Problem {
	var set map[string]any
	if isPlaceholderJWKS(text) || json.Unmarshal([]byte(text), &set) != nil {
		return nil
	}
	keys, _ := set["keys"].([]any)
	switch {
	case set["kty"] != nil && set["keys"] == nil:
		return &Problem{Value: text, Text: `the JWKS is a single key instead of a key set of the form {"keys": [...]}`}
	case !slices.ContainsFunc(keys, usableKey):
		return &Problem{Value: text, Text: "the JWKS has no valid signing key; a key needs a supported kty and alg, and base64url values"}
	}
	return nil
}

var namedCurves = map[string]struct {
	ecdh.Curve
	size      int // of a coordinate, in bytes
	algorithm string
}{"P-256": {ecdh.P256(), 32, "ES256"}, "P-384": {ecdh.P384(), 48, "ES384"}, "P-521": {ecdh.P521(), 66, "ES512"}}

func usableKey(value any) bool {
	key, _ := value.(map[string]any)
	text := func(name string) string {
		s, _ := key[name].(string)
		return s
	}
	decoded := func(name string) []byte {
		b, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(strings.Join(strings.Fields(text(name)), ""), "="))
		if err != nil {
			return nil
		}
		return b
	}
	alg := text("alg")
	allows := func(prefix string) bool { return alg == "" || strings.HasPrefix(alg, prefix) }
	switch text("kty") {
	case "RSA":
		return (allows("RS") || allows("PS")) && len(decoded("n")) > 0 && len(decoded("e")) > 0
	case "EC":
		for name, curve := range namedCurves {
			if crv := text("crv"); (crv == name || crv == "") && allows(curve.algorithm) {
				if _, err := curve.NewPublicKey(slices.Concat([]byte{4}, padded(decoded("x"), curve.size),
					padded(decoded("y"), curve.size))); err == nil {
					return true
				}
			}
		}
	case "oct":
		return allows("HS") && (len(decoded("k")) > 0 || credential.HasMask(text("k")))
	case "OKP":
		return allows("EdDSA") && text("crv") == "Ed25519" && len(decoded("x")) == 32
	}
	return false
}

// padded returns a big-endian number with the given length.
func padded(number []byte, size int) []byte {
	for len(number) > size && number[0] == 0 {
		number = number[1:]
	}
	return append(make([]byte, max(0, size-len(number))), number...)
}
