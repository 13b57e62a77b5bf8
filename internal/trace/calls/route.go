package calls

import (
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"

	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// matches tells whether a route takes a request, and which share of those that it
// fits (Envoy source/common/router/config_impl.cc).
func (w *walk) matches(m *routev3.RouteMatch, r *request) (v verdict, share float64) {
	share = 1
	if f := m.GetRuntimeFraction(); f != nil {
		share = fraction(f.GetDefaultValue())
	}
	v = min(w.pathMatches(m, r),
		is(m.GetGrpc() == nil || r.grpc),
		allOf(m.GetHeaders(), func(h *routev3.HeaderMatcher) verdict { return w.proxy.eachHeader(h, r, routesMatchEachValue) }),
		w.query(m.GetQueryParameters(), r.path),
		allOf(m.GetCookies(), func(c *routev3.CookieMatcher) verdict { return w.cookie(c, r) }),
		allOf(m.GetDynamicMetadata(), func(d *matcherv3.MetadataMatcher) verdict { return w.proxy.metadata(d, r.data) }))
	if c := m.GetTlsContext(); c != nil {
		shown := w.peer != nil && w.peer.Certificate
		v = min(v, is(c.GetPresented() == nil || c.GetPresented().GetValue() == shown),
			is(c.GetValidated() == nil || c.GetValidated().GetValue() == shown))
	}
	if len(m.GetFilterState()) > 0 {
		v = min(v, maybe)
	}
	return v, share
}

func (w *walk) pathMatches(m *routev3.RouteMatch, r *request) verdict {
	path := w.matchedPath(r)
	if path == "" && m.GetConnectMatcher() == nil { // only these take requests without a path
		return no
	}
	ignoresCase := m.GetCaseSensitive() != nil && !m.GetCaseSensitive().GetValue()
	compare := func(kind credential.Kind, text string) verdict {
		return w.proxy.compare(credential.Pattern{Kind: kind, Text: text, IgnoresCase: ignoresCase}, path)
	}
	switch m := m.GetPathSpecifier().(type) {
	case *routev3.RouteMatch_Prefix:
		return compare(credential.Prefix, m.Prefix)
	case *routev3.RouteMatch_Path:
		return compare(credential.Exact, m.Path)
	case *routev3.RouteMatch_PathSeparatedPrefix:
		end := len(m.PathSeparatedPrefix)
		if end < len(path) && path[end] != '/' {
			return no
		}
		return compare(credential.Prefix, m.PathSeparatedPrefix)
	case *routev3.RouteMatch_SafeRegex:
		return w.proxy.full(m.SafeRegex.GetRegex(), path)
	case *routev3.RouteMatch_ConnectMatcher_:
		return is(r.method == "CONNECT")
	case *routev3.RouteMatch_PathMatchPolicy:
		return w.proxy.template(m.PathMatchPolicy, path)
	}
	return maybe
}

// query matches query parameters without percent-decoding them. Only the first value of each name is compared.
func (w *walk) query(list []*routev3.QueryParameterMatcher, path string) verdict {
	if len(list) == 0 {
		return yes
	}
	_, query, _ := strings.Cut(path, "?")
	given := map[string]string{}
	for pair := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(pair, "=")
		if _, seen := given[name]; !seen {
			given[name] = value
		}
	}
	return allOf(list, func(m *routev3.QueryParameterMatcher) verdict {
		value, there := given[m.GetName()]
		switch want := m.GetQueryParameterMatchSpecifier().(type) {
		case *routev3.QueryParameterMatcher_StringMatch:
			return min(is(there), w.proxy.text(want.StringMatch, value))
		case *routev3.QueryParameterMatcher_PresentMatch:
			return is(there == want.PresentMatch)
		}
		return is(there)
	})
}

func (w *walk) cookie(m *routev3.CookieMatcher, r *request) verdict {
	v := no
	if value, present := r.cookie(m.GetName()); present {
		v = w.proxy.text(m.GetStringMatch(), value)
	}
	if m.GetInvertMatch() {
		return v.not()
	}
	return v
}

// fraction is a percentage as a share of 1.
func fraction(p *typev3.FractionalPercent) float64 {
	of := map[typev3.FractionalPercent_DenominatorType]float64{
		typev3.FractionalPercent_HUNDRED: 100, typev3.FractionalPercent_TEN_THOUSAND: 10_000, typev3.FractionalPercent_MILLION: 1_000_000,
	}[p.GetDenominator()]
	if of == 0 {
		of = 100
	}
	return min(float64(p.GetNumerator())/of, 1)
}
