package calls

import (
	"encoding/base64"
	"encoding/json"
	"net/url"
	"slices"
	"strings"

	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
)

// foundToken is a token and its location. Both names are empty for a cookie.
type foundToken struct{ text, header, parameter string }

var (
	defaultTokenHeaders    = []*jwtv3.JwtHeader{{Name: "authorization", ValuePrefix: "Bearer "}}
	defaultTokenParameters = []string{"access_token"}
)

func locationsOf(p *jwtv3.JwtProvider) (headers []*jwtv3.JwtHeader, parameters, cookies []string) {
	if len(p.GetFromHeaders())+len(p.GetFromParams())+len(p.GetFromCookies()) == 0 {
		return defaultTokenHeaders, defaultTokenParameters, nil
	}
	return p.GetFromHeaders(), p.GetFromParams(), p.GetFromCookies()
}

// tokensFor returns the tokens in all locations of a provider (Envoy source/extensions/filters/http/jwt_authn/extractor.cc).
func (r *request) tokensFor(p *jwtv3.JwtProvider) (tokens []foundToken) {
	headers, parameters, cookies := locationsOf(p)
	for _, h := range headers {
		value, present := r.header(h.GetName())
		_, rest, hasPrefix := strings.Cut(value, h.GetValuePrefix())
		if !present || !hasPrefix {
			continue
		}
		if start := strings.IndexFunc(rest, startsToken); start >= 0 && h.GetValuePrefix() != "" {
			value = rest[start:]
		}
		tokens = append(tokens, foundToken{text: value, header: strings.ToLower(h.GetName())})
	}
	if _, query, _ := strings.Cut(r.path, "?"); query != "" {
		for _, name := range parameters {
			if value, present := queryParameter(query, name); present {
				tokens = append(tokens, foundToken{text: value, parameter: name})
			}
		}
	}
	for _, name := range cookies {
		if value, present := r.cookie(name); present {
			tokens = append(tokens, foundToken{text: value})
		}
	}
	return tokens
}

// startsToken accepts the characters of an encoded token, and the first character of a token that is given as its claims.
func startsToken(c rune) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.ContainsRune("-_.{", c)
}

// queryParameter returns the first value of a parameter, decoded.
func queryParameter(query, name string) (string, bool) {
	for pair := range strings.SplitSeq(query, "&") {
		if key, value, _ := strings.Cut(pair, "="); key == name {
			if decoded, err := url.QueryUnescape(value); err == nil {
				value = decoded
			}
			return value, true
		}
	}
	return "", false
}

// removeParameter rebuilds the query as Envoy does: sorted by name, and with "=" after each name.
func (r *request) removeParameter(name string) {
	path, query, _ := strings.Cut(r.path, "?")
	var pairs []string
	for pair := range strings.SplitSeq(query, "&") {
		if key, value, _ := strings.Cut(pair, "="); key != name {
			pairs = append(pairs, key+"="+value)
		}
	}
	slices.SortStableFunc(pairs, func(a, b string) int {
		return strings.Compare(a[:strings.IndexByte(a, '=')], b[:strings.IndexByte(b, '=')])
	})
	r.path = strings.TrimSuffix(path+"?"+strings.Join(pairs, "&"), "?")
}

// jwt is a parsed token.
type jwt struct {
	claims  map[string]any
	payload []byte
	altered bool // its signature cannot be valid
}

// parseToken reads an encoded token, or one that is given as its claims alone, as in {"iss":"https://id.example.com"}.
// If it is invalid, problem is Envoy's message (Envoy source/common/jwt/jwt.cc).
func parseToken(text string) (token jwt, problem string) {
	token.payload = []byte(text)
	signature := ""
	if !strings.HasPrefix(text, "{") {
		parts := strings.Split(text, ".")
		if len(parts) != 3 {
			return token, malformed
		}
		var fields map[string]any
		header, ok := decodeBase64(parts[0])
		if !ok {
			return token, "Jwt header is an invalid Base64url encoded"
		} else if json.Unmarshal(header, &fields) != nil {
			return token, "Jwt header is an invalid JSON"
		} else if fields["alg"] == "none" {
			return token, "Jwt header [alg] is not supported"
		}
		if token.payload, ok = decodeBase64(parts[1]); !ok {
			return token, "Jwt payload is an invalid Base64url encoded"
		}
		signature = parts[2]
	}
	if json.Unmarshal(token.payload, &token.claims) != nil || token.claims == nil {
		return jwt{}, "Jwt payload is an invalid JSON"
	}
	if problem = claimTypeProblem(token.claims); problem != "" {
		return token, problem
	}
	if token.altered = strings.Contains(signature, " "); strings.ContainsFunc(signature, func(c rune) bool {
		return !startsToken(c) && c != ' ' && c != '='
	}) {
		return token, "Jwt signature is an invalid Base64url encoded"
	}
	return token, ""
}

// decodeBase64 ignores spaces and padding, as Envoy's decoder does.
func decodeBase64(text string) ([]byte, bool) {
	decoded, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(strings.ReplaceAll(text, " ", ""), "="))
	return decoded, err == nil
}

// claimTypeProblem checks the types of the registered claims (RFC 7519, section 4.1).
func claimTypeProblem(claims map[string]any) string {
	for _, name := range []string{"iss", "sub", "iat", "nbf", "exp", "jti", "aud"} {
		value, present := claims[name]
		_, isText := value.(string)
		number, isNumber := value.(float64)
		list, isList := value.([]any)
		switch isTime := name == "iat" || name == "nbf" || name == "exp"; {
		case !present:
		case isTime && !isNumber:
			return "Jwt payload [" + name + "] field is not an integer"
		case isTime && number < 0:
			return "Jwt payload [" + name + "] field is not a positive 64 bit integer"
		case name == "aud" && !isText && (!isList || len(words(list)) != len(list)):
			return "Jwt payload [aud] field is not a string or string list"
		case !isTime && name != "aud" && !isText:
			return "Jwt payload [" + name + "] field is not a string"
		}
	}
	return ""
}
