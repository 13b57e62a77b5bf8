package calls

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
)

const defaultClockSkewSeconds = 60

// checkValidity returns Envoy's error for a token that is not valid at the given time, or "".
func checkValidity(p *jwtv3.JwtProvider, claims map[string]any, at time.Time) string {
	now, skew := float64(at.Unix()), float64(cmp.Or(p.GetClockSkewSeconds(), defaultClockSkewSeconds))
	if nbf, _ := claims["nbf"].(float64); now+skew < nbf {
		return notYetValid
	}
	if exp, _ := claims["exp"].(float64); exp != 0 && now > exp+skew {
		return expired
	}
	return ""
}

// hasAudience ignores an HTTP scheme and a trailing slash on both sides (Envoy check_audience.cc).
func hasAudience(claims map[string]any, allowed []string) bool {
	normalize := func(audience string) string {
		rest, found := strings.CutPrefix(audience, "http://")
		if !found {
			rest = strings.TrimPrefix(audience, "https://")
		}
		return strings.TrimSuffix(rest, "/")
	}
	return slices.ContainsFunc(words(claims["aud"]), func(have any) bool {
		return slices.ContainsFunc(allowed, func(want string) bool { return normalize(want) == normalize(textOf(have)) })
	})
}

// removeClaimHeaders keeps a client from forging the headers that carry verified claims (Envoy jwt_authn/extractor.cc).
func removeClaimHeaders(config *jwtv3.JwtAuthentication, r *request) {
	r.ownHeaders()
	for _, p := range config.GetProviders() {
		for _, name := range claimHeaders(p) {
			delete(r.headers, name)
			r.supplied = r.supplied.without(name)
		}
	}
}

// claimHeaders returns the lowercase names of the headers that a provider copies claims to.
func claimHeaders(p *jwtv3.JwtProvider) (names []string) {
	if name := p.GetForwardPayloadHeader(); name != "" {
		names = append(names, strings.ToLower(name))
	}
	for _, to := range p.GetClaimToHeaders() {
		names = append(names, strings.ToLower(to.GetHeaderName()))
	}
	return names
}

// addClaimHeaders copies claims to headers (Envoy jwt_authn/authenticator.cc).
func addClaimHeaders(p *jwtv3.JwtProvider, token jwt, r *request) {
	if name := strings.ToLower(p.GetForwardPayloadHeader()); name != "" && p.GetPadForwardPayloadHeader() {
		r.headers[name] = base64.URLEncoding.EncodeToString(token.payload)
	} else if name != "" {
		r.headers[name] = base64.RawURLEncoding.EncodeToString(token.payload)
	}
	for _, to := range p.GetClaimToHeaders() {
		if text := claimText(claimOf(token.claims, strings.ReplaceAll(to.GetClaimName(), ".", claimSeparator))); text != "" {
			r.headers[strings.ToLower(to.GetHeaderName())] = text
		}
	}
}

// claimText formats a claim for a header. Lists and objects become base64-encoded JSON.
func claimText(claim any) string {
	switch value := claim.(type) {
	case nil:
		return ""
	case string:
		return value
	case bool:
		return strconv.FormatBool(value)
	case float64:
		return strings.TrimSuffix(strconv.FormatFloat(value, 'f', 6, 64), ".000000")
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(claim) // cannot fail: the claim was decoded from JSON
	return base64.StdEncoding.EncodeToString(bytes.TrimSpace(text.Bytes()))
}
