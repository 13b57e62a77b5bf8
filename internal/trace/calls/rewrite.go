package calls

import (
	"cmp"
	"net/http"
	"regexp"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	rewritev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/path/rewrite/uri_template/v3"
)

// headerLevel is a level of the route configuration that can change request headers.
type headerLevel interface {
	GetRequestHeadersToAdd() []*corev3.HeaderValueOption
	GetRequestHeadersToRemove() []string
}

// rewritten is the request as it leaves the proxy (finalizeRequestHeaders in Envoy's source/common/router/config_impl.cc).
func (w *walk) rewritten(r *request, to chosen, action *routev3.RouteAction, weight *routev3.WeightedCluster_ClusterWeight,
	cluster string) Call {
	out := w.call
	out.Method, out.Authority, out.Path, out.Header, out.Supplied = r.method, r.authority, r.path, r.outgoingHeader(), r.supplied
	if to.host.GetIncludeRequestAttemptCount() {
		out.Header[canonicalName(attemptCountHeader)] = firstAttempt
	}
	levels := []headerLevel{weight, to.route, to.host, to.config}
	if to.config.GetMostSpecificHeaderMutationsWins() {
		slices.Reverse(levels)
	}
	for _, level := range levels {
		mutate(&out, level.GetRequestHeadersToAdd(), level.GetRequestHeadersToRemove())
	}
	if host := w.rewrittenHost(r, &out, action, weight, cluster); host != "" {
		if out.Authority = host; !to.quiet {
			out.Header.Set(originalHostHeader, r.authority)
		}
		if earlier := r.headers["x-forwarded-host"]; action.GetAppendXForwardedHost() && !strings.HasSuffix(","+earlier, ","+r.authority) {
			out.Header.Set("X-Forwarded-Host", strings.TrimPrefix(earlier+","+r.authority, ","))
		}
	}
	path, query, hasQuery := strings.Cut(r.path, "?")
	if path = w.rewrittenPath(path, to.route); path != "" { // Envoy ignores an empty result
		if out.Path = path; hasQuery {
			out.Path += "?" + query
		}
		if !to.quiet {
			out.Header.Set(originalPathHeader, r.path)
		}
	}
	return out
}

var firstAttempt = []string{"1"}

// outgoingHeader returns the headers in a new map.
func (r *request) outgoingHeader() http.Header {
	header, values := make(http.Header, len(r.headers)+2), make([]string, 0, len(r.headers)+1)
	set := func(name, value string) {
		values = append(values, value)
		header[canonicalName(name)] = slices.Clip(values[len(values)-1:])
	}
	for name, value := range r.headers {
		if separate := r.values(name); separate != nil {
			header[canonicalName(name)] = slices.Clip(separate)
		} else {
			set(name, value)
		}
	}
	set("x-forwarded-proto", r.scheme)
	return header
}

// rewrittenHost returns the new authority, or "" if the route keeps it.
func (w *walk) rewrittenHost(r *request, out *Call, action *routev3.RouteAction, weight *routev3.WeightedCluster_ClusterWeight,
	cluster string) string {
	switch {
	case action.GetHostRewriteHeader() != "":
		return out.Header.Get(action.GetHostRewriteHeader())
	case action.GetHostRewritePathRegex() != nil:
		return w.proxy.replace(action.GetHostRewritePathRegex(), withoutQuery(r.path))
	case action.GetAutoHostRewrite().GetValue() && w.proxy.clusters.get(cluster) != nil:
		c := w.proxy.cluster(cluster)
		if w.proxy.decode(c); len(c.endpoints) > 0 && c.named {
			return cmp.Or(c.endpoints[0].Message.GetEndpoint().GetHostname(), c.endpoints[0].Name)
		}
	}
	return cmp.Or(weight.GetHostRewriteLiteral(), action.GetHostRewriteLiteral())
}

// rewrittenPath returns the new path without its query, or "" if the route keeps it.
func (w *walk) rewrittenPath(path string, route *routev3.Route) string {
	switch action := route.GetRoute(); {
	case action.GetPrefixRewrite() != "":
		return action.GetPrefixRewrite() + path[min(len(matched(route.GetMatch(), path)), len(path)):]
	case action.GetRegexRewrite() != nil:
		return w.proxy.replace(action.GetRegexRewrite(), path)
	case action.GetPathRewritePolicy() != nil:
		return w.proxy.fillTemplate(route, path)
	}
	return ""
}

var templateVariable = regexp.MustCompile(`\{(\w+)\}`)

// fillTemplate rewrites a path with the variables of the template that matched it.
func (p *Proxy) fillTemplate(route *routev3.Route, path string) string {
	rewrite, re := &rewritev3.UriTemplateRewriteConfig{}, p.compile(`\A`+expression(route.GetMatch().GetPathMatchPolicy())+`\z`)
	if re == nil || route.GetRoute().GetPathRewritePolicy().GetTypedConfig().UnmarshalTo(rewrite) != nil {
		return ""
	}
	template := templateVariable.ReplaceAllString(strings.ReplaceAll(rewrite.GetPathTemplateRewrite(), "$", "$$"), "$${$1}")
	return re.ReplaceAllString(path, template)
}

// matched is the part of a path that a route's match is about: what a rewrite of
// the prefix replaces.
func matched(m *routev3.RouteMatch, path string) string {
	switch m := m.GetPathSpecifier().(type) {
	case *routev3.RouteMatch_Prefix:
		return m.Prefix
	case *routev3.RouteMatch_PathSeparatedPrefix:
		return m.PathSeparatedPrefix
	}
	return path
}

// replaceAll rewrites each match of an expression as RE2::GlobalReplace does. In the substitution, \1 is the first group. A reference
// to a missing group leaves the text unchanged, and an unknown escape ends the substitution.
func (p *Proxy) replaceAll(expression, substitution, s string) string {
	re := p.compile(expression)
	if re == nil {
		return s
	}
	var template string
	for rest := strings.ReplaceAll(substitution, "$", "$$"); rest != ""; rest = rest[1:] {
		var literal string
		literal, rest, _ = strings.Cut(rest, `\`)
		switch template += literal; {
		case strings.HasPrefix(rest, `\`):
			template += `\`
		case rest == "" || rest[0] < '0' || rest[0] > '9':
			return re.ReplaceAllString(s, template)
		case int(rest[0]-'0') > re.NumSubexp():
			return s
		default:
			template += "${" + rest[:1] + "}"
		}
	}
	return re.ReplaceAllString(s, template)
}

// mutate sets and removes headers. A value with a command of Envoy's (%…%) stays as
// it is written: that it is there is known, what it says is not.
func mutate(c *Call, add []*corev3.HeaderValueOption, remove []string) {
	for _, name := range remove { // Envoy removes first (source/common/router/header_parser.cc)
		c.Header.Del(name)
		c.Supplied = c.Supplied.without(name)
	}
	for _, option := range add {
		name, value, action := option.GetHeader().GetKey(), headerValue(option), appendAction(option)
		switch present := len(c.Header.Values(name)) > 0; {
		case value == "" && !option.GetKeepEmptyValue():
		case action == corev3.HeaderValueOption_OVERWRITE_IF_EXISTS && !present, action == corev3.HeaderValueOption_ADD_IF_ABSENT && present:
		case strings.EqualFold(name, ":authority") || strings.EqualFold(name, "host"):
			c.Authority = value
		case action == corev3.HeaderValueOption_APPEND_IF_EXISTS_OR_ADD && present && slices.Contains(inlineHeaders, strings.ToLower(name)):
			c.Header.Set(name, c.Header.Get(name)+","+value)
		case action == corev3.HeaderValueOption_APPEND_IF_EXISTS_OR_ADD:
			c.Header.Add(name, value)
		default:
			c.Header.Set(name, value)
		}
	}
}
