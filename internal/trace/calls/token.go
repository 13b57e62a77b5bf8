package calls

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"strings"

	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
)

// jwtFilter is under whose name the claims of verified tokens are left.
const jwtFilter = "envoy.filters.http.jwt_authn"

// claimOf reads a claim by its path, joined by claimSeparator; nil: it is not there.
func claimOf(claims any, path string) any {
	for name := range strings.SplitSeq(path, claimSeparator) {
		fields, _ := claims.(map[string]any)
		claims = fields[name]
	}
	return claims
}

func setClaim(claims map[string]any, path string, value any) {
	name, rest, nested := strings.Cut(path, claimSeparator)
	switch {
	case nested:
		inner, _ := claims[name].(map[string]any)
		inner = maps.Clone(inner)
		if inner == nil {
			inner = map[string]any{}
		}
		setClaim(inner, rest, value)
		claims[name] = inner
	case value == nil:
		delete(claims, name)
	default:
		claims[name] = value
	}
}

// claimsFor are those that a provider's token has at least, with those that a call has already.
func claimsFor(p *jwtv3.JwtProvider, value func(attribute) any) map[string]any {
	has, _ := value(attribute{of: ofClaim}).(map[string]any)
	claims := maps.Clone(has)
	if issuer := p.GetIssuer(); has == nil || issuer != "" && has["iss"] != issuer {
		claims = map[string]any{"sub": Anything}
		if issuer != "" {
			claims["iss"] = issuer
		}
		if list := p.GetAudiences(); len(list) > 0 {
			claims["aud"] = list[0]
		}
	}
	return claims
}

// tokens are a call with a token of each provider.
func (w *witnesses) tokens(base Call, m *manager) (out []Call) {
	for _, p := range m.providers() {
		c := base
		c.Header = http.Header{}
		c.carry(p, claimsFor(p, nothing))
		out = append(out, w.routed(c, m)...)
	}
	return out
}

// nothing is what a call has of any attribute that it does not have.
func nothing(attribute) any { return nil }

// carry puts a token, as its claims, where a provider looks for it.
func (c *Call) carry(p *jwtv3.JwtProvider, claims map[string]any) {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if encoder.Encode(claims) != nil {
		return // they are strings
	}
	token := strings.TrimSpace(text.String())
	switch headers, params, cookies := p.GetFromHeaders(), p.GetFromParams(), p.GetFromCookies(); {
	case len(headers) > 0:
		c.Header.Set(headers[0].GetName(), headers[0].GetValuePrefix()+token)
	case len(params) > 0:
		path, query, _ := strings.Cut(c.Path, "?")
		given, _ := url.ParseQuery(query)
		given.Set(params[0], token)
		c.Path = path + "?" + given.Encode()
	case len(cookies) > 0:
		c.Header.Set("Cookie", cookies[0]+"="+token)
	default:
		c.Header.Set("Authorization", "Bearer "+token)
	}
}
