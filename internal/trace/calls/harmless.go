package calls

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	mutationrulesv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	mutationv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/header_mutation/v3"
	locallimitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/local_ratelimit/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	globallimitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ratelimit/v3"
	connectionlimitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/connection_limit/v3"
	networklimitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/local_ratelimit/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
)

// HarmlessFilter is a filter that is not simulated, but whose configuration shows that it lets a request through.
type HarmlessFilter struct {
	Name    string
	Limit   string   // that traffic must stay below, such as "100 requests per second"; can be empty
	Headers []string // of the request that it may change, in lowercase
}

// filterEffect is what the configuration of an unsimulated filter shows. At most one field is set.
type filterEffect struct {
	harmless *HarmlessFilter
	denial   *Outcome // of all traffic
}

// unsimulatedFilter records a filter that is not simulated, and reports whether it ends the request.
// own is the route's configuration for it, and can be nil.
func (w *walk) unsimulatedFilter(t trail, step Step, config, own *anypb.Any) (trail, bool) {
	memo, key := w.proxy.memo, [2]*anypb.Any{config, own}
	effect, known := memo.harmless[key]
	if !known {
		shared, _ := DecodeExtension(config) // a configuration that cannot be decoded is not harmless
		if perRoute, _ := DecodeExtension(own); own == nil || perRoute != nil {
			if h := new(HarmlessFilter); h.read(shared, perRoute) {
				effect.harmless = h
			}
			effect.denial = emptyBucketDenial(shared, perRoute)
		}
		remember(&memo.harmless, key, effect)
	}
	if effect.denial != nil {
		step.Note = "denies all traffic, because max_tokens is 0"
		w.end(t.step(step), *effect.denial)
		return t, true
	}
	if h := effect.harmless; h != nil {
		if step.Note = "does not deny requests"; h.Limit != "" {
			step.Note = "denies traffic above " + h.Limit
		}
		t.effects.Harmless = append(slices.Clip(t.effects.Harmless), HarmlessFilter{step.Name, h.Limit, h.Headers})
	}
	return t.step(step).may(step.Name), false
}

// emptyBucketDenial returns the response of a local rate limit that has no tokens, or nil. Envoy ignores a fill interval below 1 ms.
func emptyBucketDenial(config, own proto.Message) *Outcome {
	empty := func(b *typev3.TokenBucket) bool {
		return b.GetMaxTokens() == 0 && b.GetFillInterval().AsDuration() >= time.Millisecond
	}
	switch config := config.(type) {
	case *networklimitv3.LocalRateLimit:
		if empty(config.GetTokenBucket()) && config.GetRuntimeEnabled() == nil {
			return &Outcome{Fate: Refused, Details: "local_rate_limited"}
		}
	case *locallimitv3.LocalRateLimit:
		perRoute, _ := own.(*locallimitv3.LocalRateLimit)
		config = cmp.Or(perRoute, config)
		status := int(config.GetStatus().GetCode())
		if status < http.StatusBadRequest {
			status = http.StatusTooManyRequests
		}
		if empty(config.GetTokenBucket()) && len(config.GetDescriptors()) == 0 &&
			fraction(config.GetFilterEnabled().GetDefaultValue())*fraction(config.GetFilterEnforced().GetDefaultValue()) == 1 {
			return &Outcome{Fate: Refused, Status: status, Flag: "RL", Details: "local_rate_limited"}
		}
	}
	return nil
}

// read reports whether a filter is harmless, and records its effects.
func (h *HarmlessFilter) read(config, own proto.Message) bool {
	switch config := config.(type) {
	case *locallimitv3.LocalRateLimit:
		perRoute, _ := own.(*locallimitv3.LocalRateLimit)
		return (own == nil || perRoute.GetTokenBucket() != nil) && h.readLocalLimit(cmp.Or(perRoute, config))
	case *networklimitv3.LocalRateLimit:
		return h.readBucket(config.GetTokenBucket(), "connections")
	case *connectionlimitv3.ConnectionLimit:
		h.Limit = fmt.Sprintf("%d open connections", config.GetMaxConnections().GetValue())
		return config.GetMaxConnections().GetValue() > 0
	case *globallimitv3.RateLimit: // the call to the service is not traced, so the filter must fail open
		h.Limit = "the rate limit service's quota for domain " + config.GetDomain()
		return !config.GetFailureModeDeny() && config.GetFailureModeDenyPercent() == nil &&
			config.GetRateLimitService().GetTransportApiVersion().String() != "V2"
	case *mutationv3.HeaderMutation:
		perRoute, _ := own.(*mutationv3.HeaderMutationPerRoute)
		return h.readMutations(config.GetMutations()) && h.readMutations(perRoute.GetMutations())
	case *luav3.Lua:
		perRoute, _ := own.(*luav3.LuaPerRoute)
		harmless := h.readLua(config.GetInlineCode()) && (config.GetInlineCode() == "" || config.GetDefaultSourceCode() == nil)
		sources := []*corev3.DataSource{config.GetDefaultSourceCode(), perRoute.GetSourceCode()}
		for _, source := range config.GetSourceCodes() { // Envoy loads them all
			sources = append(sources, source)
		}
		return harmless && allSatisfy(sources, func(s *corev3.DataSource) bool {
			return s == nil || s.GetInlineString() != "" && h.readLua(s.GetInlineString())
		})
	}
	return false
}

func allSatisfy[T any](list []T, test func(T) bool) bool {
	return !slices.ContainsFunc(list, func(item T) bool { return !test(item) })
}

func (h *HarmlessFilter) readLocalLimit(config *locallimitv3.LocalRateLimit) bool {
	admits := config.GetTokenBucket() == nil || h.readBucket(config.GetTokenBucket(), "requests")
	for _, descriptor := range config.GetDescriptors() {
		admits = h.readBucket(descriptor.GetTokenBucket(), "matching requests") && admits
	}
	if config.GetFilterEnabled().GetDefaultValue().GetNumerator() == 0 || config.GetFilterEnforced().GetDefaultValue().GetNumerator() == 0 {
		h.Limit, admits = "", true
	}
	return admits && config.GetLocalClusterRateLimit() == nil &&
		allSatisfy(config.GetRequestHeadersToAddWhenNotEnforced(), func(o *corev3.HeaderValueOption) bool {
			return h.writes(o.GetHeader().GetKey(), true)
		})
}

func (h *HarmlessFilter) readBucket(bucket *typev3.TokenBucket, unit string) bool {
	rate := min(bucket.GetMaxTokens(), cmp.Or(bucket.GetTokensPerFill().GetValue(), 1))
	interval := strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(bucket.GetFillInterval().AsDuration().String())
	interval = cmp.Or(map[string]string{"1s": "second", "1m": "minute", "1h": "hour"}[interval], interval)
	h.Limit = strings.TrimPrefix(fmt.Sprintf("%s or %d %s per %s", h.Limit, rate, unit, interval), " or ")
	return rate > 0
}

func (h *HarmlessFilter) readMutations(m *mutationv3.Mutations) bool {
	writes := func(list []*mutationrulesv3.HeaderMutation, ofRequest bool) bool {
		return allSatisfy(list, func(m *mutationrulesv3.HeaderMutation) bool {
			return h.writes(cmp.Or(m.GetRemove(), m.GetAppend().GetHeader().GetKey()), ofRequest)
		})
	}
	return len(m.GetQueryParameterMutations()) == 0 && writes(m.GetRequestMutations(), true) &&
		writes(slices.Concat(m.GetResponseMutations(), m.GetResponseTrailersMutations()), false)
}

// The headers that decide an outcome even if no route or policy names them. The first pattern includes invalid names and pseudo-headers.
var (
	protocolHeaders = regexp.MustCompile(`[^\w.-]|^(|host|connection|keep-alive|upgrade|te|location|grpc-status|` +
		`content-(length|type|encoding)|transfer-encoding)$`)
	decidingRequestHeaders = regexp.MustCompile(`^(authorization|cookie|origin|x-forwarded-(for|proto)|x-envoy-.*)$`)
)

// writes records a change to a header, and reports whether it is harmless in itself.
func (h *HarmlessFilter) writes(name string, ofRequest bool) bool {
	if name = strings.ToLower(name); ofRequest {
		h.Headers = append(h.Headers, name)
	}
	return !protocolHeaders.MatchString(name) && (!ofRequest || !decidingRequestHeaders.MatchString(name))
}

// TestsHeader reports whether a route or policy depends on a request header.
func (r *Rules) TestsHeader(name string) bool {
	action := r.route.GetRoute()
	tested := strings.EqualFold(action.GetClusterHeader(), name) || strings.EqualFold(action.GetHostRewriteHeader(), name)
	for set := range r.sets {
		for _, i := range set.detailed {
			set.rules[i].each(func(t *term) { tested = tested || t.of == ofHeader && strings.EqualFold(t.name, name) })
		}
	}
	for _, provider := range r.analyzer.policiesOf(r.chain).providers {
		for _, header := range provider.GetFromHeaders() {
			tested = tested || strings.EqualFold(header.GetName(), name)
		}
	}
	return tested
}
