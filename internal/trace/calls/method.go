package calls

import (
	"net/http"
	"slices"

	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
)

// methods are those of HTTP that callers use, commonest first.
var methods = []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete, http.MethodPatch, http.MethodOptions, http.MethodHead}

// toldApart is one method of each kind that matchers treat alike.
func toldApart(matchers []func(method any) verdict) (out []string) {
	seen := map[string]bool{}
	for _, method := range methods {
		text := make([]byte, len(matchers))
		for i, holds := range matchers {
			text[i] = '0' + byte(holds(method))
		}
		if !seen[string(text)] {
			seen[string(text)] = true
			out = append(out, method)
		}
	}
	return out
}

// methodsOf is one method of each kind that policies treat alike; none: there are no policies.
func (p *Proxy) methodsOf(all []*rbacv3.RBAC) []string {
	var matchers []func(any) verdict
	for _, rules := range all {
		for _, policy := range rules.GetPolicies() {
			f := p.policyFormula(policy, true)
			f.each(func(t *term) {
				if t.attribute == (attribute{ofHeader, ":method"}) {
					matchers = append(matchers, t.holds)
				}
			})
		}
	}
	if len(all) == 0 {
		return nil
	}
	return toldApart(matchers)
}

// methodsOfRoutes is the same of the routes of a virtual host.
func (p *Proxy) methodsOfRoutes(routes []*routev3.Route) []string {
	var matchers []func(any) verdict
	for _, r := range routes {
		for _, h := range r.GetMatch().GetHeaders() {
			if h.GetName() == ":method" {
				matchers = append(matchers, func(method any) verdict { return p.method(h, textOf(method)) })
			}
		}
	}
	return toldApart(matchers)
}

// method tells whether a matcher of methods takes one.
func (p *Proxy) method(m *routev3.HeaderMatcher, method string) verdict {
	return p.header(m, &request{method: method})
}

// WatchMethod runs the simulation of a request by proxies from Load. The returned function reports whether the routes and policies
// that the request met treat two methods alike. That does not cover what Envoy does by itself for CONNECT and CORS preflight requests.
func (a *Analyzer) WatchMethod(simulate func()) (alike func(method, other string) bool) {
	var tests []*routev3.HeaderMatcher
	a.matcher.memo.methodTests = &tests
	defer func() { a.matcher.memo.methodTests = nil }()
	simulate()
	return func(method, other string) bool {
		return !slices.ContainsFunc(tests, func(m *routev3.HeaderMatcher) bool {
			return a.matcher.method(m, method) != a.matcher.method(m, other)
		})
	}
}
