package calls

import (
	"cmp"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
)

// Variants returns requests that have the host and path of sent, but that the rules along its paths
// can treat differently. Each variant satisfies one whole rule, or changes one attribute: the
// method, a header, a query parameter, the token or, if anyAddress is set, the client's address.
//
// unobtainable describes something that a rule requires and that no request can have.
func Variants(sent Call, anyAddress bool, along []Rules) (variants []Call, unobtainable string) {
	v := variator{sent: sent, anyAddress: anyAddress}
	for i := range along {
		r := &along[i]
		v.allProviders = append(v.allProviders, r.analyzer.policiesOf(r.chain).providers...)
		if m := r.chain.manager; m != nil && r.received.Via == Direct && m.config.GetXffNumTrustedHops() > 0 {
			v.trustedHops = append(v.trustedHops, int(m.config.GetXffNumTrustedHops()))
		}
	}
	if sent.Protocol != TCP {
		v.varyTokens()
	}
	for i := range along {
		v.varyRules(&along[i])
	}
	return append(v.otherMethods(), v.variants...), v.unobtainable
}

type variator struct {
	sent         Call
	anyAddress   bool
	allProviders []*jwtv3.JwtProvider
	trustedHops  []int // the numTrustedProxies settings of the gateways

	methodTerms  []*term
	variants     []Call
	unobtainable string
}

var methodAttribute = attribute{ofHeader, ":method"}

// canChoose reports whether the client can set an attribute.
func (v *variator) canChoose(a attribute) bool {
	switch {
	case a.of == ofSource, a.of == ofClient, a.name == ExternalAddressHeader:
		return v.anyAddress
	case a == methodAttribute:
		return v.sent.Protocol != TCP && !v.sent.GRPC()
	case a.of == ofHeader:
		return v.sent.Protocol != TCP && !strings.HasPrefix(a.name, ":")
	}
	return v.sent.Protocol != TCP && (a.of == ofClaim || a.of == ofQuery)
}

func (v *variator) varyRules(r *Rules) {
	var path any
	fixed := func(a attribute) bool { return a.isConnection() || a.of == ofPath }
	value := func(a attribute) any {
		if a.of == ofPath {
			return path
		}
		return r.value(a)
	}
	for set := range r.sets {
		positions := set.detailed
		if len(positions) == 0 {
			continue
		}
		if path = r.value(attribute{of: ofPath}); set.index != nil {
			positions = set.index.candidates(r.authority, textOf(path))
		}
		for _, i := range positions {
			if set.rules[i].testsDetails {
				v.varyRule(set.rules[i].given(fixed, value), r.chain.policies.providers)
			}
		}
	}
}

// varyRule satisfies a rule in each of its ways, and then tries each value of each condition alone.
func (v *variator) varyRule(f formula, providers []*jwtv3.JwtProvider) {
	for nth := range f.choices {
		if terms := slices.DeleteFunc(f.pick(nth), func(t term) bool { return !v.canChoose(t.attribute) }); len(terms) > 1 {
			v.satisfy(terms, providers)
		}
	}
	f.each(func(t *term) {
		switch {
		case !v.canChoose(t.attribute):
		case t.attribute == methodAttribute:
			v.methodTerms = append(v.methodTerms, t)
		default:
			for _, value := range t.values() {
				v.satisfy([]term{equals(t.attribute, value)}, providers)
			}
		}
	})
}

func equals(a attribute, want any) term {
	return term{attribute: a, samples: []any{want}, holds: func(value any) verdict {
		list, _ := value.([]any)
		return is(value == want || slices.Contains(list, want))
	}}
}

// satisfy adds the requests for which all terms are true: one for each provider if they need a token.
func (v *variator) satisfy(terms []term, providers []*jwtv3.JwtProvider) {
	for i := range terms {
		for _, p := range v.allProviders {
			for _, copied := range p.GetClaimToHeaders() { // a client sets such a header through its token
				if terms[i].of == ofHeader && strings.EqualFold(terms[i].name, copied.GetHeaderName()) {
					terms[i].attribute, providers = attribute{ofClaim, strings.ReplaceAll(copied.GetClaimName(), ".", claimSeparator)}, v.allProviders
				}
			}
		}
	}
	if len(providers) == 0 || !slices.ContainsFunc(terms, func(t term) bool { return t.of == ofClaim }) {
		v.settle(terms, nil)
		return
	}
	for i := range providers {
		v.settle(terms, providers[i:i+1])
	}
}

// settle adds the request for which all terms are true. provider has at most one element.
func (v *variator) settle(terms []term, provider []*jwtv3.JwtProvider) {
	var claims map[string]any
	if len(provider) > 0 {
		claims = v.sent.claims(provider[0])
	}
	s := settling{call: v.sent, providers: provider, fixed: func(attribute) bool { return false }}
	s.value = func(a attribute) any { return v.sent.value(a, claims) }
	for _, variant := range s.settle(terms) {
		if v.variants = append(v.variants, variant); variant.Source != v.sent.Source && variant.Protocol != TCP {
			v.addForwarded(variant)
		}
	}
	if len(provider) == 0 {
		v.unobtainable = cmp.Or(v.unobtainable, s.missing)
	}
}

// addForwarded adds the request of a client as it arrives through trusted load balancers.
func (v *variator) addForwarded(direct Call) {
	for _, hops := range v.trustedHops {
		forwarded := direct
		forwarded.Source, forwarded.Header = netip.AddrPortFrom(Caller, direct.Source.Port()), direct.Header.Clone()
		forwarded.Header.Set(forwardedFor, direct.Source.Addr().String()+strings.Repeat(","+Caller.String(), hops-1))
		v.variants = append(v.variants, forwarded)
	}
}

// varyTokens adds a valid token for each provider, location and audience.
func (v *variator) varyTokens() {
	for _, p := range v.allProviders {
		for i := range max(len(p.GetAudiences()), 1) {
			claims, variant := claimsFor(p, nothing), v.sent
			if i > 0 {
				claims["aud"] = p.GetAudiences()[i]
			}
			variant.Header = http.Header{}
			maps.Copy(variant.Header, v.sent.Header)
			variant.carry(p, claims)
			v.variants = append(v.variants, variant)
		}
	}
}

// otherMethods returns a request for each set of method conditions that another method satisfies.
func (v *variator) otherMethods() (variants []Call) {
	if len(v.methodTerms) == 0 {
		return nil
	}
	candidates := append([]string{cmp.Or(v.sent.Method, http.MethodGet)}, methods...)
	for _, t := range v.methodTerms {
		for _, value := range t.values() {
			if method := textOf(value); method != "" && !slices.Contains(candidates, method) {
				candidates = append(candidates, method)
			}
		}
	}
	seen, results := map[string]bool{}, make([]byte, len(v.methodTerms))
	for n, method := range candidates {
		for i, t := range v.methodTerms {
			results[i] = byte(t.holds(method))
		}
		if !seen[string(results)] && n > 0 {
			variant := v.sent
			variant.Method = method
			variants = append(variants, variant)
		}
		seen[string(results)] = true
	}
	return variants
}

// value returns an attribute that a client can choose, or nil if the request does not have it.
func (c *Call) value(a attribute, claims map[string]any) any {
	switch {
	case a == methodAttribute:
		return cmp.Or(c.Method, http.MethodGet)
	case a.of == ofHeader && len(c.Header.Values(a.name)) > 0:
		return c.Header.Get(a.name)
	case a.of == ofQuery:
		_, query, _ := strings.Cut(c.Path, "?")
		for pair := range strings.SplitSeq(query, "&") {
			if name, value, _ := strings.Cut(pair, "="); name == a.name {
				return value
			}
		}
	case a.of == ofClaim && a.name == "":
		return claims
	case a.of == ofClaim:
		return claimOf(claims, a.name)
	case a.of == ofSource, a.of == ofClient:
		return c.CameFrom()
	}
	return nil
}

// claims returns the claims of the token in a provider's location, or nil.
func (c *Call) claims(p *jwtv3.JwtProvider) map[string]any {
	r := &request{path: c.Path, headers: map[string]string{}}
	for name := range c.Header {
		r.headers[strings.ToLower(name)] = c.Header.Get(name)
	}
	for _, found := range r.tokensFor(p) {
		if token, _ := parseToken(found.text); token.claims != nil {
			return token.claims
		}
	}
	return nil
}

// withParameter sets a query parameter, or removes it if value is nil.
func withParameter(path, name string, value any) string {
	path, query, _ := strings.Cut(path, "?")
	pairs := slices.DeleteFunc(strings.Split(query, "&"), func(pair string) bool { return pair == "" || strings.HasPrefix(pair, name+"=") })
	if value != nil {
		pairs = append(pairs, name+"="+textOf(value))
	}
	if slices.Sort(pairs); len(pairs) == 0 {
		return path
	}
	return path + "?" + strings.Join(pairs, "&")
}
