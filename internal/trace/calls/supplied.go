package calls

import (
	"slices"
	"strings"

	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	authzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_authz/v3"
	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
)

// SuppliedHeaders are the headers that an external authorizer may have added to a request. An authorizer is assumed to allow
// the request, and to add the headers that later policies require. A header that the client sends keeps its value, so that a
// change that denies this value is still found. Values are immutable, and nil is empty.
type SuppliedHeaders struct {
	names   []*nameMatcher
	removed []string
}

func (s *SuppliedHeaders) with(names ...*nameMatcher) *SuppliedHeaders {
	if len(names) == 0 {
		return s
	}
	if s == nil {
		return &SuppliedHeaders{names: names}
	}
	return &SuppliedHeaders{names: slices.Concat(s.names, names)}
}

func (s *SuppliedHeaders) without(name string) *SuppliedHeaders {
	if s == nil {
		return nil
	}
	return &SuppliedHeaders{s.names, append(slices.Clip(s.removed), strings.ToLower(name))}
}

func (s *SuppliedHeaders) has(p *Proxy, name string) bool {
	if s == nil {
		return false
	}
	name = strings.ToLower(name)
	return !slices.Contains(s.removed, name) && anyOf(s.names, func(m *nameMatcher) verdict { return p.text(m, name) }) == yes
}

// supplyHeaders records the headers that Envoy copies from the response of an HTTP authorizer.
func (r *request) supplyHeaders(config *authzv3.ExtAuthz) {
	response := config.GetHttpService().GetAuthorizationResponse()
	r.supplied = r.supplied.with(response.GetAllowedUpstreamHeaders().GetPatterns()...).
		with(response.GetAllowedUpstreamHeadersToAppend().GetPatterns()...)
}

// supplyToken records that a provider may verify a token from an authorizer, and then copies its claims to headers.
func (a *authenticator) supplyToken(p *jwtv3.JwtProvider) {
	r := a.request
	headers, _, _ := locationsOf(p)
	for _, h := range headers {
		if _, sent := r.header(h.GetName()); sent || !a.supplied.has(a.proxy, h.GetName()) {
			continue
		}
		r.suppliedToken = true
		for _, name := range claimHeaders(p) {
			removed := r.supplied.removed
			r.supplied = r.supplied.with(&nameMatcher{MatchPattern: &matcherv3.StringMatcher_Exact{Exact: name}})
			r.supplied.removed = slices.DeleteFunc(slices.Clone(removed), func(other string) bool { return other == name })
		}
		if !p.GetForward() {
			r.supplied = r.supplied.without(h.GetName())
		}
	}
}

// allowsWithSupplied reports whether rules that deny a request could allow it, given the headers that an authorizer may add.
func (w *walk) allowsWithSupplied(rules *rbacv3.RBAC, r *request) (policy string, allows bool) {
	if r == nil || r.supplied == nil {
		return "", false
	}
	assumed := *r
	assumed.assumesSupplied = true
	matches, policy := w.policies(rules, &assumed)
	if rules.GetAction() == rbacv3.RBAC_DENY {
		return "", matches != yes
	}
	return policy, matches != no
}

// requestMetadata matches the dynamic metadata of a request, which has the claims of a verified token.
func (w *walk) requestMetadata(m *matcherv3.MetadataMatcher, r *request) verdict {
	if r.assumesSupplied && r.suppliedToken && m.GetFilter() == jwtFilter && r.data[jwtFilter] == nil {
		return maybe
	}
	return w.proxy.metadata(m, r.data)
}
