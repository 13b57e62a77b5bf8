package envoycheck

import (
	"cmp"
	"errors"
	"maps"
	"regexp/syntax"
	"slices"
	"strings"
	"time"

	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	tracev3 "github.com/envoyproxy/go-control-plane/envoy/config/trace/v3"
	filelogv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/access_loggers/file/v3"
	limitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
	httplimitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/local_ratelimit/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	networklimitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/local_ratelimit/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
)

// NoAction is the problem of a route without an action.
const NoAction = "a route has no action; a redirect must use status 301, 302, 303, 307 or 308"

// loadTimeProblem applies the checks that Envoy makes while it builds an object from m.
func loadTimeProblem(m proto.Message) *Problem {
	switch m := m.(type) {
	case *listenerv3.Listener:
		return checkChainMatches(m)
	case *listenerv3.FilterChain:
		return cmp.Or(checkFilterOrder(m.GetFilters()), checkDirection(m.GetTransportSocket(), "Upstream", "filter chain"))
	case *hcmv3.HttpConnectionManager:
		return cmp.Or(checkFilterOrder(m.GetHttpFilters()), checkUpgrades(m))
	case *clusterv3.Cluster:
		return cmp.Or(checkEndpoints(m), checkLoadBalancer(m), checkDirection(m.GetTransportSocket(), "Downstream", "cluster"))
	case *corev3.CidrRange:
		return checkRange(m)
	case backOff:
		return checkBackOff(m)
	case *routev3.RouteConfiguration:
		return cmp.Or(checkDomains(m), checkHeaderNames(m), checkPerRoute(m.GetTypedPerFilterConfig()))
	case *routev3.VirtualHost:
		return cmp.Or(checkHeaderNames(m), checkPerRoute(m.GetTypedPerFilterConfig()))
	case *routev3.Route:
		if m.GetAction() == nil {
			return &Problem{Text: NoAction}
		}
		return cmp.Or(checkHeaderNames(m), checkPerRoute(m.GetTypedPerFilterConfig()))
	case *routev3.WeightedCluster_ClusterWeight:
		return checkHeaderNames(m)
	case *httplimitv3.LocalRateLimit:
		return cmp.Or(checkTokenBucket(m.GetTokenBucket()), checkDescriptors(m.GetDescriptors()))
	case *limitv3.LocalRateLimitDescriptor:
		return checkTokenBucket(m.GetTokenBucket())
	case *networklimitv3.LocalRateLimit:
		return checkTokenBucket(m.GetTokenBucket())
	case *routev3.RouteAction:
		return cmp.Or(checkAction(m), URLParts(m.GetPrefixRewrite(), m.GetHostRewriteLiteral(), m.GetRegexRewrite().GetSubstitution()))
	case *routev3.RedirectAction:
		return URLParts(m.GetHostRedirect(), m.GetPathRedirect(), m.GetPrefixRewrite())
	case *listenerv3.ListenerFilter:
		return checkFilterType(m, "listener filter")
	case *listenerv3.Filter:
		return checkFilterType(m, "network filter")
	case *hcmv3.HttpFilter:
		if !m.GetIsOptional() {
			return checkFilterType(m, "http filter")
		}
	case *accesslogv3.AccessLog:
		return checkCategory(m, "access logger")
	case *corev3.TransportSocket:
		return checkCategory(m, "transport socket")
	case *tracev3.Tracing_Http:
		return checkCategory(m, "tracer")
	case *tlsv3.TlsParameters:
		return TLSParameters(m.GetCipherSuites(), m.GetEcdhCurves())
	case *luav3.Lua:
		problem := cmp.Or(checkLua(m.GetDefaultSourceCode().GetInlineString()), checkLua(m.GetInlineCode()))
		for _, name := range slices.Sorted(maps.Keys(m.GetSourceCodes())) {
			problem = cmp.Or(problem, checkLua(m.GetSourceCodes()[name].GetInlineString()))
		}
		return problem
	case *luav3.LuaPerRoute:
		return checkLua(m.GetSourceCode().GetInlineString())
	case *filelogv3.FileAccessLog:
		return LogFormat(m.GetFormat(), cmp.Or(m.GetJsonFormat(), m.GetTypedJsonFormat()))
	case *jwtv3.JwtProvider:
		return JWKS(m.GetLocalJwks().GetInlineString())
	case *corev3.SubstitutionFormatString:
		return LogFormat(m.GetTextFormatSource().GetInlineString()+m.GetTextFormat(), m.GetJsonFormat())
	case *matcherv3.RegexMatcher:
		return Regex(m.GetRegex())
	case *corev3.HeaderValueOption:
		return HeaderValue(m.GetHeader().GetValue())
	}
	return nil
}

// requiredCollector returns the cluster of a tracer that fails to load without it. Other tracers only drop spans
// (Envoy source/extensions/tracers/zipkin/zipkin_tracer_impl.cc and datadog/tracer.cc).
func requiredCollector(m proto.Message) string {
	zipkin, _ := m.(*tracev3.ZipkinConfig)
	datadog, _ := m.(*tracev3.DatadogConfig)
	return cmp.Or(zipkin.GetCollectorService().GetHttpUri().GetCluster(), zipkin.GetCollectorCluster(), datadog.GetCollectorCluster())
}

// Regex returns a problem if RE2 cannot parse the pattern. Go has the same syntax, except for \C and its size limits.
func Regex(pattern string) *Problem {
	_, err := syntax.Parse(pattern, syntax.Perl)
	var invalid *syntax.Error
	if !errors.As(err, &invalid) || invalid.Expr == `\C` || invalid.Code == syntax.ErrLarge || invalid.Code == syntax.ErrNestingDepth {
		return nil
	}
	return problemf(pattern, "%q is not a valid RE2 regular expression (%s)", pattern, invalid.Code)
}

// forbiddenInHeaders are the characters that Envoy's API excludes with the constraint HTTP_HEADER_VALUE.
const forbiddenInHeaders = "\x00\r\n"

// URLParts returns a problem if Envoy rejects a host or path of a rewrite or redirect.
func URLParts(parts ...string) *Problem {
	if slices.ContainsFunc(parts, func(part string) bool { return strings.ContainsAny(part, forbiddenInHeaders) }) {
		return problemf("", "a rewrite or redirect contains a line break or a null character")
	}
	return nil
}

// checkDomains and checkAction follow Envoy's source/common/router/config_impl.cc.
func checkDomains(rc *routev3.RouteConfiguration) *Problem {
	seen := map[string]bool{}
	for _, host := range rc.GetVirtualHosts() {
		for _, domain := range host.GetDomains() {
			if seen[strings.ToLower(domain)] {
				return problemf(domain, "domain %q appears twice in the virtual hosts", domain)
			}
			seen[strings.ToLower(domain)] = true
		}
	}
	return nil
}

func checkAction(a *routev3.RouteAction) *Problem {
	hasWeight := func(c *routev3.WeightedCluster_ClusterWeight) bool { return c.GetWeight().GetValue() > 0 }
	switch {
	case a.GetPrefixRewrite() != "" && a.GetRegexRewrite() != nil:
		return problemf("", "a route has both prefix_rewrite and regex_rewrite")
	case a.GetWeightedClusters() != nil && !slices.ContainsFunc(a.GetWeightedClusters().GetClusters(), hasWeight):
		return problemf("", "the destination weights of a route add up to 0")
	}
	return nil
}

// headerEditor is a level of a route configuration.
type headerEditor interface {
	GetRequestHeadersToAdd() []*corev3.HeaderValueOption
	GetResponseHeadersToAdd() []*corev3.HeaderValueOption
	GetRequestHeadersToRemove() []string
	GetResponseHeadersToRemove() []string
}

// checkHeaderNames follows Envoy's source/common/router/header_parser.cc.
func checkHeaderNames(m headerEditor) *Problem {
	names := slices.Concat(m.GetRequestHeadersToRemove(), m.GetResponseHeadersToRemove())
	for _, option := range slices.Concat(m.GetRequestHeadersToAdd(), m.GetResponseHeadersToAdd()) {
		names = append(names, option.GetHeader().GetKey())
	}
	for _, name := range names {
		if strings.HasPrefix(name, ":") || strings.EqualFold(name, "host") {
			return problemf("", "header %s cannot be added or removed; only a route's rewrite settings can change the host or path", name)
		}
	}
	return nil
}

// checkUpgrades follows Envoy's source/extensions/filters/network/http_connection_manager/config.cc.
func checkUpgrades(m *hcmv3.HttpConnectionManager) *Problem {
	seen := map[string]bool{}
	for _, upgrade := range m.GetUpgradeConfigs() {
		name := strings.ToLower(upgrade.GetUpgradeType())
		if seen[name] {
			return problemf("", "upgrade type %q appears twice in upgrade_configs", name)
		}
		seen[name] = true
	}
	return nil
}

// backOff is any message with the intervals of an exponential back-off. Envoy's API requires the same order of them everywhere.
type backOff interface {
	GetBaseInterval() *durationpb.Duration
	GetMaxInterval() *durationpb.Duration
}

// checkBackOff compares whole milliseconds, as Envoy does.
func checkBackOff(m backOff) *Problem {
	base, limit := m.GetBaseInterval().AsDuration(), m.GetMaxInterval().AsDuration()
	if m.GetMaxInterval() != nil && max(limit.Milliseconds(), 1) < base.Milliseconds() {
		return problemf("", "the max_interval of a back-off is %s, which is less than its base_interval of %s", limit, base)
	}
	return nil
}

// checkTokenBucket follows Envoy's local_ratelimit_impl.cc, which ignores an empty bucket and an interval of 0 whole milliseconds.
func checkTokenBucket(bucket *typev3.TokenBucket) *Problem {
	if interval := bucket.GetFillInterval().AsDuration(); bucket.GetMaxTokens() > 0 && interval >= time.Millisecond &&
		interval < 50*time.Millisecond {
		return problemf("", "the fill_interval of a local rate limit is %s, but must be at least 50ms", interval)
	}
	return nil
}

func checkDescriptors(descriptors []*limitv3.LocalRateLimitDescriptor) *Problem {
	seen := map[string]bool{}
	for _, descriptor := range descriptors {
		key := ""
		for _, entry := range descriptor.GetEntries() {
			key += " " + entry.GetKey() + "=" + entry.GetValue()
		}
		if seen[key] {
			return problemf("", "the local rate limit has two descriptors for%s", key)
		}
		seen[key] = true
	}
	return nil
}
