package explain

import (
	"cmp"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// routeDetails describes what the proxies do to requests that have the same outcome. It reports only the response header
// changes that all of them share.
func (x *explainer) routeDetails(ends []follow.End) result.RouteDetails {
	e := follow.Worst(ends)
	d := result.RouteDetails{Location: e.Last().Branch.Outcome.Location}
	headers := responseHeaders(&e)
	for i := range ends {
		other := responseHeaders(&ends[i])
		maps.DeleteFunc(headers.Set, func(name, value string) bool { return other.Set[name] != value })
		maps.DeleteFunc(headers.Appended, func(name, value string) bool { return other.Appended[name] != value })
		maps.DeleteFunc(headers.Removed, func(name string, _ bool) bool { return !other.Removed[name] })
		for j := range ends[i].Rounds {
			x.addEffects(&d, &ends[i].Rounds[j])
		}
	}
	d.ResponseHeaders, d.AppendedResponseHeaders = masked(headers.Set), masked(headers.Appended)
	d.RemovedResponseHeaders = slices.Sorted(maps.Keys(headers.Removed))
	for i := range e.Rounds {
		if action := e.Rounds[i].Branch.RouteAction(); action != nil &&
			(e.Rounds[i].Call.Via != calls.Inbound || e.Rounds[i].Proxy.Kind == mesh.WaypointProxy) {
			d.Timeout, d.Retries = durationText(action.GetTimeout().AsDuration()), retries(action.GetRetryPolicy())
			break
		}
	}
	return d
}

func responseHeaders(e *follow.End) (h calls.ResponseHeaders) {
	for i := range slices.Backward(e.Rounds) {
		h.Apply(&e.Rounds[i].Branch)
	}
	return h
}

func (x *explainer) addEffects(d *result.RouteDetails, r *follow.Round) {
	effects := &r.Branch.Effects
	if effects.CORS != nil && (d.CORS == nil || effects.CORS.Allowed) {
		d.CORS = &result.CORS{Allowed: effects.CORS.Allowed}
	}
	if effects.DelayShare > 0 && d.Delay == nil {
		d.Delay = &result.Delay{Duration: durationText(effects.Delay), Percent: percent(effects.DelayShare)}
	}
	mirrors := r.Branch.Mirrors()
	for _, cluster := range slices.Sorted(maps.Keys(mirrors)) {
		c := envoy.ParseClusterName(cluster)
		m := result.Mirror{Service: cmp.Or(c.Host, cluster), Port: c.Port, Subset: c.Subset, Percent: percent(mirrors[cluster])}
		d.Mirrors = lists.AppendNew(d.Mirrors, m)
	}
	for _, run := range effects.DryRuns {
		decision := result.DryRun{Object: x.policy(r.Proxy.View, run.Rule), Result: "denied"}
		if run.Allowed {
			decision.Result = "allowed"
		}
		d.DryRun = lists.AppendNew(d.DryRun, decision)
	}
}

// percent rounds to Envoy's precision of one in a million.
func percent(share float64) float64 { return math.Round(share*1e6) / 1e4 }

func durationText(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return d.String()
}

// Istio's built-in retry policy (pilot/pkg/networking/core/route/retry).
const (
	defaultAttempts = 2
	defaultRetryOn  = "connect-failure,refused-stream,unavailable,cancelled,retriable-status-codes"
)

func retries(policy *routev3.RetryPolicy) *result.Retries {
	if policy == nil {
		return nil
	}
	r := &result.Retries{Attempts: 1, PerTryTimeout: durationText(policy.GetPerTryTimeout().AsDuration()), RetryOn: policy.GetRetryOn()}
	if n := policy.GetNumRetries(); n != nil {
		r.Attempts = int(n.GetValue())
	}
	for _, code := range policy.GetRetriableStatusCodes() {
		r.Codes = append(r.Codes, int(code))
	}
	r.Default = r.Attempts == defaultAttempts && r.RetryOn == defaultRetryOn && r.PerTryTimeout == "" && len(r.Codes) == 0
	return r
}

// masked also covers the values that come from the request instead of a resource.
func masked(headers map[string]string) map[string]string {
	if len(headers) == 0 {
		return nil
	}
	out := make(map[string]string, len(headers))
	for name, value := range headers {
		out[name] = credential.MaskHeader(name, value)
	}
	return out
}

// lowercaseHeaders omits Host, and any header whose value is not known, such as a generated request ID.
func lowercaseHeaders(h http.Header) map[string]string {
	out := map[string]string{}
	for name, values := range h {
		name, value := strings.ToLower(name), strings.Join(values, ",")
		if name != "host" && !calls.UnpredictableHeader(name, value) {
			out[name] = value
		}
	}
	return out
}

// backendRequest returns the request as the backend receives it, or nil for a plain TCP connection.
func backendRequest(e *follow.End, tls *result.TLS) *result.BackendRequest {
	sent, received := &e.Rounds[0].Call, &e.Last().Call
	if up := e.Last().Branch.Upstream; up != nil {
		received = &up.Request
	}
	r := &result.BackendRequest{}
	if len(received.TLS) > 0 {
		r.SNI = received.TLS[0].ServerName
	} else if tls != nil && tls.Mode != "ISTIO_MUTUAL" {
		r.SNI = tls.SNI
	}
	if received.Protocol == calls.TCP {
		if r.SNI == "" {
			return nil
		}
		return r
	}
	before, after := lowercaseHeaders(sent.Header), lowercaseHeaders(received.Header)
	r.Host, r.Path, r.Headers = received.Authority, credential.MaskQuery(received.Path), masked(after)
	if r.Host != sent.Authority {
		r.Changes = append(r.Changes, "host is rewritten to "+r.Host)
	}
	if cmp.Or(received.Path, "/") != cmp.Or(sent.Path, "/") {
		r.Changes = append(r.Changes, "path is rewritten to "+r.Path)
	}
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if after[name] != before[name] && !calls.ManagedHeader(name) {
			r.Changes = append(r.Changes, "header "+name+" is set to "+r.Headers[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if _, kept := after[name]; !kept && !calls.ManagedHeader(name) {
			r.Changes = append(r.Changes, "header "+name+" is removed")
		}
	}
	return r
}
