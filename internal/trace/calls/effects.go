package calls

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
)

// Effects records what a proxy's filters do to a request without deciding its outcome.
type Effects struct {
	CORS       *CORS // nil: no CORS policy applies
	Delay      time.Duration
	DelayShare float64 // of requests that are delayed, from 0 to 1
	DryRuns    []DryRun
	Checks     []AuthorizerCheck
	KeyFetches []KeyFetch
	Harmless   []HarmlessFilter // a subset of Branch.Perhaps
	// RemovedTokenIssuer is the issuer of a JWT that the proxy verified and did not forward.
	RemovedTokenIssuer string

	weighted *routev3.WeightedCluster_ClusterWeight
}

// KeyFetch is a remote JWKS that the proxy needs in order to verify a token of the request.
type KeyFetch struct {
	Step    int // index of the filter in Branch.Steps
	Cluster string
}

// DryRun is the result of an RBAC rule that is evaluated but not enforced.
type DryRun struct {
	Rule    string
	Allowed bool
}

// dryRun records the matching shadow rule, or all of them if none matches. Istio also uses shadow rules, with another
// prefix, to trigger external authorization.
func (w *walk) dryRun(t trail, statPrefix string, rules *rbacv3.RBAC, r *request) trail {
	if rules == nil || !strings.HasPrefix(statPrefix, "istio_dry_run") {
		return t
	}
	matched, rule := w.policies(rules, r)
	for _, name := range slices.Sorted(maps.Keys(rules.GetPolicies())) {
		if matched == no || matched == yes && name == rule {
			allowed := (matched == yes) != (rules.GetAction() == rbacv3.RBAC_DENY)
			t.effects.DryRuns = append(slices.Clip(t.effects.DryRuns), DryRun{name, allowed})
		}
	}
	return t
}

func messageAt[M any](b *Branch, stage Stage) (m M) {
	if step := b.At(stage); step != nil {
		m, _ = step.Message.(M)
	}
	return m
}

// RouteAction returns the forwarding settings of the matched route, or nil if the request was not routed to a cluster.
func (b *Branch) RouteAction() *routev3.RouteAction {
	if b.At(Cluster) == nil {
		return nil
	}
	return messageAt[*routev3.Route](b, Route).GetRoute()
}

// Timeout returns how long the proxy waits for the response headers of one attempt, or 0 if it has no limit.
func (b *Branch) Timeout() time.Duration {
	action := b.RouteAction()
	if action == nil {
		return 0
	}
	timeout := defaultRouteTimeout
	if action.GetTimeout() != nil {
		timeout = action.GetTimeout().AsDuration()
	}
	retries := cmp.Or(action.GetRetryPolicy(), messageAt[*routev3.VirtualHost](b, VirtualHost).GetRetryPolicy())
	if perTry := retries.GetPerTryTimeout().AsDuration(); perTry > 0 && (timeout == 0 || perTry < timeout) {
		return perTry
	}
	return timeout
}

// defaultRouteTimeout is Envoy's. istiod sets a timeout on every route.
const defaultRouteTimeout = 15 * time.Second

// Mirrors returns the share of requests, from 0 to 1, that is copied to each cluster.
func (b *Branch) Mirrors() map[string]float64 {
	out := map[string]float64{}
	for _, m := range b.RouteAction().GetRequestMirrorPolicies() {
		if f := m.GetRuntimeFraction(); f == nil {
			out[m.GetCluster()]++
		} else if share := fraction(f.GetDefaultValue()); share > 0 {
			out[m.GetCluster()] += share
		}
	}
	return out
}

// ResponseHeaders accumulates changes to a response whose original headers are unknown. Names are lowercase.
type ResponseHeaders struct {
	Set, Appended map[string]string
	Removed       map[string]bool
}

// Apply adds the changes of one proxy. Call it for each proxy in the order that the response passes them.
func (h *ResponseHeaders) Apply(b *Branch) {
	if h.Set == nil {
		h.Set, h.Appended, h.Removed = map[string]string{}, map[string]string{}, map[string]bool{}
	}
	levels := []interface {
		GetResponseHeadersToAdd() []*corev3.HeaderValueOption
		GetResponseHeadersToRemove() []string
	}{
		b.Effects.weighted, messageAt[*routev3.Route](b, Route),
		messageAt[*routev3.VirtualHost](b, VirtualHost), messageAt[*routev3.RouteConfiguration](b, Routes),
	}
	if b.Outcome.Details == CORSResponse || messageAt[*routev3.Route](b, Route) == nil { // no route finalizes these responses
		levels = nil
	} else if messageAt[*routev3.RouteConfiguration](b, Routes).GetMostSpecificHeaderMutationsWins() {
		slices.Reverse(levels)
	}
	for _, level := range levels {
		for _, name := range level.GetResponseHeadersToRemove() {
			h.remove(strings.ToLower(name))
		}
		for _, option := range level.GetResponseHeadersToAdd() {
			h.add(strings.ToLower(option.GetHeader().GetKey()), headerValue(option), appendAction(option))
		}
	}
	if cors := b.Effects.CORS; cors != nil {
		for name, value := range cors.Headers {
			h.add(name, value, corev3.HeaderValueOption_OVERWRITE_IF_EXISTS_OR_ADD)
		}
	}
}

func (h *ResponseHeaders) remove(name string) {
	delete(h.Set, name)
	delete(h.Appended, name)
	h.Removed[name] = true
}

func (h *ResponseHeaders) add(name, value string, action corev3.HeaderValueOption_HeaderAppendAction) {
	if value == "" || action == corev3.HeaderValueOption_ADD_IF_ABSENT && h.Set[name]+h.Appended[name] != "" {
		return
	}
	if action == corev3.HeaderValueOption_OVERWRITE_IF_EXISTS_OR_ADD || action == corev3.HeaderValueOption_OVERWRITE_IF_EXISTS {
		h.remove(name)
	}
	into := h.Appended
	if h.Removed[name] || h.Set[name] != "" { // the backend's values are gone
		into = h.Set
	}
	if into[name] != "" {
		value = into[name] + "," + value
	}
	into[name] = value
	delete(h.Removed, name)
}

// appendAction also reads the deprecated append field.
func appendAction(option *corev3.HeaderValueOption) corev3.HeaderValueOption_HeaderAppendAction {
	if legacy := option.GetAppend(); legacy != nil && !legacy.GetValue() {
		return corev3.HeaderValueOption_OVERWRITE_IF_EXISTS_OR_ADD
	}
	return option.GetAppendAction()
}

// headerValue unescapes percent signs. Format commands such as %START_TIME% stay as written.
func headerValue(option *corev3.HeaderValueOption) string {
	return strings.ReplaceAll(option.GetHeader().GetValue(), "%%", "%")
}
