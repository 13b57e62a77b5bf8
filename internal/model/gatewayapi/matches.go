package gatewayapi

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	gw "sigs.k8s.io/gateway-api/apis/v1"
)

func exact(s string) *networking.StringMatch {
	return &networking.StringMatch{MatchType: &networking.StringMatch_Exact{Exact: s}}
}

func prefix(s string) *networking.StringMatch {
	return &networking.StringMatch{MatchType: &networking.StringMatch_Prefix{Prefix: s}}
}

func regex(s string) *networking.StringMatch {
	return &networking.StringMatch{MatchType: &networking.StringMatch_Regex{Regex: s}}
}

// value matches a header or query parameter.
func value(isRegex bool, s string) *networking.StringMatch {
	if isRegex {
		return regex(s)
	}
	return exact(s)
}

// badRegex is the first regular expression of a match that cannot be one; empty: none.
func badRegex(m *networking.HTTPMatchRequest) string {
	all := []*networking.StringMatch{m.GetUri()}
	for _, named := range []map[string]*networking.StringMatch{m.GetHeaders(), m.GetQueryParams()} {
		for _, name := range slices.Sorted(maps.Keys(named)) {
			all = append(all, named[name])
		}
	}
	for _, one := range all {
		if _, err := regexp.Compile(one.GetRegex()); err != nil {
			return one.GetRegex()
		}
	}
	return ""
}

// rulesOfHTTP are the rules of an HTTPRoute. What the API server fills in (GWA-16) is
// there: a rule without matches is one that was written with an empty list.
func rulesOfHTTP(spec *gw.HTTPRouteSpec) []httpRule {
	out := make([]httpRule, len(spec.Rules))
	for i := range spec.Rules {
		r := &spec.Rules[i]
		out[i] = httpRule{name: r.Name, filters: r.Filters, backends: r.BackendRefs, retry: r.Retry, timeouts: r.Timeouts}
		for j := range r.Matches {
			out[i].matches = append(out[i].matches, matchOfHTTP(&r.Matches[j]))
		}
	}
	return out
}

func matchOfHTTP(m *gw.HTTPRouteMatch) *networking.HTTPMatchRequest {
	out := &networking.HTTPMatchRequest{Uri: pathMatch(m.Path)}
	if m.Method != nil {
		out.Method = exact(string(*m.Method))
	}
	for _, h := range m.Headers {
		set(&out.Headers, string(h.Name), value(or(h.Type, gw.HeaderMatchExact) == gw.HeaderMatchRegularExpression, h.Value))
	}
	for _, q := range m.QueryParams {
		set(&out.QueryParams, string(q.Name), value(or(q.Type, gw.QueryParamMatchExact) == gw.QueryParamMatchRegularExpression, q.Value))
	}
	return out
}

// pathMatch: a prefix is of whole segments, so that a slash at its end says nothing.
func pathMatch(p *gw.HTTPPathMatch) *networking.StringMatch {
	if p == nil {
		return prefix("/")
	}
	path := or(p.Value, "/")
	switch or(p.Type, gw.PathMatchPathPrefix) {
	case gw.PathMatchExact:
		return exact(path)
	case gw.PathMatchRegularExpression:
		return regex(path)
	}
	if path != "/" {
		path = strings.TrimSuffix(path, "/")
	}
	return prefix(path)
}

func set(to *map[string]*networking.StringMatch, name string, match *networking.StringMatch) {
	if *to == nil {
		*to = map[string]*networking.StringMatch{}
	}
	(*to)[name] = match
}

// rulesOfGRPC are the rules of a GRPCRoute, of whose filters only those are known
// that change headers or mirror.
func rulesOfGRPC(spec *gw.GRPCRouteSpec) []httpRule {
	out := make([]httpRule, len(spec.Rules))
	for i := range spec.Rules {
		r := &spec.Rules[i]
		out[i] = httpRule{name: r.Name, filters: filtersOfGRPC(r.Filters)}
		for j := range r.BackendRefs {
			b := &r.BackendRefs[j]
			out[i].backends = append(out[i].backends, gw.HTTPBackendRef{BackendRef: b.BackendRef, Filters: filtersOfGRPC(b.Filters)})
		}
		for j := range r.Matches {
			match := &networking.HTTPMatchRequest{Uri: methodMatch(r.Matches[j].Method)}
			for _, h := range r.Matches[j].Headers {
				set(&match.Headers, string(h.Name), value(or(h.Type, gw.GRPCHeaderMatchExact) == gw.GRPCHeaderMatchRegularExpression, h.Value))
			}
			out[i].matches = append(out[i].matches, match)
		}
	}
	return out
}

func filtersOfGRPC(list []gw.GRPCRouteFilter) []gw.HTTPRouteFilter {
	out := make([]gw.HTTPRouteFilter, len(list))
	for i := range list {
		f := &list[i]
		out[i] = gw.HTTPRouteFilter{
			Type: gw.HTTPRouteFilterType(f.Type), RequestHeaderModifier: f.RequestHeaderModifier,
			ResponseHeaderModifier: f.ResponseHeaderModifier, RequestMirror: f.RequestMirror,
		}
	}
	return out
}

// methodMatch matches the path of a gRPC call, /SERVICE/METHOD.
func methodMatch(m *gw.GRPCMethodMatch) *networking.StringMatch {
	if m == nil || m.Service == nil && m.Method == nil {
		return nil
	}
	isRegex := or(m.Type, gw.GRPCMethodMatchExact) == gw.GRPCMethodMatchRegularExpression
	switch {
	case m.Service == nil:
		return regex("/[^/]+/" + *m.Method)
	case m.Method == nil && isRegex:
		return regex("/" + *m.Service + "/.+")
	case m.Method == nil:
		return prefix("/" + *m.Service + "/")
	}
	return value(isRegex, "/"+*m.Service+"/"+*m.Method)
}
