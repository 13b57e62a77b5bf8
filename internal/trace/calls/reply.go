package calls

import (
	"cmp"
	"net/http"
	"slices"

	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	healthv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/health_check/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
)

// replies applies the local_reply_config of a connection manager to the responses that the proxy itself makes.
type replies struct {
	proxy   *Proxy
	mappers []*hcmv3.ResponseMapper
	request *request
}

// mapped applies the first mapper that matches (Envoy source/common/local_reply/local_reply.cc). A failed request remains
// a failure with any status. l can be nil.
func (l *replies) mapped(o Outcome) Outcome {
	if l == nil || o.Status == 0 {
		return o
	}
	for _, mapper := range l.mappers {
		switch l.matches(mapper.GetFilter(), &o) {
		case no:
			continue
		case yes:
			if o.Status = cmp.Or(int(mapper.GetStatusCode().GetValue()), o.Status); o.Status >= http.StatusBadRequest {
				o.Fate, o.Location = max(o.Fate, Refused), ""
			}
		case maybe:
		}
		break
	}
	return o
}

func (l *replies) matches(f *accesslogv3.AccessLogFilter, o *Outcome) verdict {
	each := func(f *accesslogv3.AccessLogFilter) verdict { return l.matches(f, o) }
	switch f := f.GetFilterSpecifier().(type) {
	case *accesslogv3.AccessLogFilter_AndFilter:
		return allOf(f.AndFilter.GetFilters(), each)
	case *accesslogv3.AccessLogFilter_OrFilter:
		return anyOf(f.OrFilter.GetFilters(), each)
	case *accesslogv3.AccessLogFilter_HeaderFilter:
		return l.proxy.header(f.HeaderFilter.GetHeader(), l.request)
	case *accesslogv3.AccessLogFilter_ResponseFlagFilter:
		flags := f.ResponseFlagFilter.GetFlags()
		return is(o.Flag != "" && (len(flags) == 0 || slices.Contains(flags, o.Flag)))
	case *accesslogv3.AccessLogFilter_StatusCodeFilter:
		comparison := f.StatusCodeFilter.GetComparison()
		order := cmp.Compare(o.Status, int(comparison.GetValue().GetDefaultValue()))
		return is(map[string]bool{"EQ": order == 0, "GE": order >= 0, "LE": order <= 0, "NE": order != 0}[comparison.GetOp().String()])
	}
	return maybe
}

// respond ends a request with a response that is not an error of the proxy. For a gRPC client, every such response is an error.
func (w *walk) respond(t trail, r *request, o Outcome) {
	if o.Status >= http.StatusBadRequest || r.grpc {
		o.Fate = Refused
	}
	w.end(t, o)
}

// healthCheck responds to the requests that the health check filter matches (Envoy health_check.cc).
func (w *walk) healthCheck(t trail, step Step, config *healthv3.HealthCheck, r *request) (trail, bool) {
	matches := allOf(config.GetHeaders(), func(h *routev3.HeaderMatcher) verdict { return w.proxy.header(h, r) })
	if matches != yes || config.GetPassThroughMode().GetValue() {
		return t, false
	}
	step.Note = "responds to the health check"
	w.respond(t.step(step).mayBe(unsimulated(config)), r, Outcome{Status: http.StatusOK, Details: "health_check_ok"})
	return t, true
}
