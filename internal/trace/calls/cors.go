package calls

import (
	"maps"
	"net/http"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	corsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/cors/v3"
	"google.golang.org/protobuf/types/known/anypb"
)

// CORS is the result of a route's CORS policy for a request that has an Origin header.
type CORS struct {
	Allowed bool
	Headers map[string]string // set on the response
}

// cors applies a route's CORS policy, and responds to preflight requests (Envoy cors_filter.cc).
func (w *walk) cors(t trail, step Step, own *anypb.Any, r *request) (trail, bool) {
	origin := r.headers["origin"]
	if origin == "" {
		return t, false
	}
	policy, ok := unpack(own, (*corsv3.CorsPolicy)(nil)).(*corsv3.CorsPolicy)
	if on := policy.GetFilterEnabled(); !ok || on != nil && fraction(on.GetDefaultValue()) == 0 {
		return t, false
	}
	allowed := anyOf(policy.GetAllowOriginStringMatch(), func(m *nameMatcher) verdict {
		return max(w.proxy.text(m, "*"), w.proxy.text(m, origin))
	}) == yes
	preflight := r.method == http.MethodOptions && r.headers["access-control-request-method"] != ""
	t.effects.CORS = &CORS{Allowed: allowed}
	if allowed {
		t.effects.CORS.Headers = corsHeaders(policy, r, preflight)
	}
	if forwards := policy.GetForwardNotMatchingPreflights(); !preflight || !allowed && (forwards == nil || forwards.GetValue()) {
		return t, false
	}
	step.Note = "responds to the preflight request"
	w.end(t.step(step), Outcome{Fate: Answered, Status: http.StatusOK, Details: CORSResponse})
	return t, true
}

func corsHeaders(policy *corsv3.CorsPolicy, r *request, preflight bool) map[string]string {
	h := map[string]string{"access-control-allow-origin": r.headers["origin"], "access-control-expose-headers": policy.GetExposeHeaders()}
	if policy.GetAllowCredentials().GetValue() {
		h["access-control-allow-credentials"] = "true"
	}
	echoWildcard := func(allowed, requested string) string {
		if allowed == "*" {
			return r.headers[requested]
		}
		return allowed
	}
	if preflight {
		h["access-control-allow-methods"] = echoWildcard(policy.GetAllowMethods(), "access-control-request-method")
		h["access-control-allow-headers"] = echoWildcard(policy.GetAllowHeaders(), "access-control-request-headers")
		h["access-control-max-age"] = policy.GetMaxAge()
	}
	maps.DeleteFunc(h, func(_, value string) bool { return value == "" })
	return h
}

// CORSPolicy returns the encoded CORS policy of the route that matched, or nil.
func (b *Branch) CORSPolicy() *anypb.Any {
	return messageAt[*routev3.Route](b, Route).GetTypedPerFilterConfig()["envoy.filters.http.cors"]
}

// CORSOrigins returns examples of the origins that an encoded CORS policy allows.
func (a *Analyzer) CORSOrigins(encoded *anypb.Any) (origins []string) {
	policy, _ := unpack(encoded, (*corsv3.CorsPolicy)(nil)).(*corsv3.CorsPolicy)
	for _, m := range policy.GetAllowOriginStringMatch() {
		if a.matcher.text(m, "*") == yes {
			origins = append(origins, "https://any-origin.example")
		} else {
			origins = append(origins, a.matcher.samples(m)...)
		}
	}
	return origins
}
