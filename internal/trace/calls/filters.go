package calls

import (
	"maps"

	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	authzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_authz/v3"
	faultv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/fault/v3"
	healthv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/health_check/v3"
	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
	httprbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	routerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/genproto/googleapis/rpc/code"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
)

// httpFilter is one of a connection manager's filters.
type httpFilter struct {
	message   *hcmv3.HttpFilter
	kind      string
	config    proto.Message // nil: none that decides here
	uncertain []string      // fields that are not simulated
}

func newFilter(m *hcmv3.HttpFilter, memo *memo) httpFilter {
	config := memo.unpack(m.GetTypedConfig(), (*httprbacv3.RBAC)(nil), (*jwtv3.JwtAuthentication)(nil),
		(*authzv3.ExtAuthz)(nil), (*faultv3.HTTPFault)(nil), (*healthv3.HealthCheck)(nil), (*routerv3.Router)(nil))
	f := httpFilter{message: m, kind: filterKind(m.GetName(), m.GetTypedConfig()), config: config.message}
	if _, onlySome := f.config.(*healthv3.HealthCheck); !onlySome { // see healthCheck
		f.uncertain = config.uncertain
	}
	if f.config == nil && (m.GetConfigDiscovery() != nil || f.kind == "rbac" || f.kind == "jwt_authn") {
		f.kind = "unknown" // its configuration is somewhere else, or damaged
	}
	if name := m.GetName(); name == "istio.sidecar.xfcc_client_identity" || name == "istio.waypoint.xfcc_client_identity" {
		f.kind = "peer_metadata" // only reports the tunnel's client in a header
	}
	if f.kind == "ext_proc" && isEndpointPicker(m.GetTypedConfig()) {
		f.kind = "endpoint_picker"
	}
	return f
}

// passive filters change nothing that a caller sees, or nothing without data.
var passive = map[string]bool{
	"router": true, "cors": true, "fault": true, "rbac": true, "jwt_authn": true, "grpc_stats": true, "grpc_web": true, "stats": true,
	"metadata_exchange": true, "peer_metadata": true, "buffer": true, "compressor": true, "decompressor": true, "tap": true,
	"stateful_session": true, "set_filter_state": true, "dynamic_forward_proxy": true, "authn": true, "on_demand": true, "upstream_codec": true,
	"waypoint_downstream_peer_metadata": true, "waypoint_upstream_peer_metadata": true, "endpoint_picker": true,
}

// filters runs the HTTP filters.
func (w *walk) filters(t trail, m *manager, r *request, to chosen) {
	if to.route != nil && !upgradeAllowed(m.config, to.route, r) {
		w.end(t, Outcome{Fate: Refused, Status: 403, Details: UpgradeFailed})
		return
	}
	for i, f := range m.filters {
		own, off := specific(to.perFilter(f.message.GetName()))
		if off || f.message.GetDisabled() && own == nil {
			continue
		}
		step := Step{Stage: HTTPFilter, Name: f.message.GetName(), Message: f.message, Index: i, Of: len(m.filters)}
		t = t.mayBe(f.uncertain)
		ended := false
		switch config := f.config.(type) {
		case *httprbacv3.RBAC:
			t, ended = w.httpRBAC(t, step, config, own, r)
		case *jwtv3.JwtAuthentication:
			if t, ended = w.tokens(t, step, config, r); !ended && clears(config) && r.data[jwtFilter] != nil {
				t, to = w.again(t, r, to)
			}
		case *authzv3.ExtAuthz:
			t, ended = w.externalAuthorization(t, step, config, own, r)
		case *healthv3.HealthCheck:
			t, ended = w.healthCheck(t, step, config, r)
		default:
			switch {
			case f.kind == "router":
				router, _ := config.(*routerv3.Router)
				to.quiet = router.GetSuppressEnvoyHeaders()
				w.act(t.mayBe(w.proxy.memo.unsimulatedIn(&to)), r, to)
				return
			case f.kind == "endpoint_picker" && (own != nil || hasBackendConfig(to.route, step.Name)):
				step.Note = "asks the InferencePool's picker for an endpoint"
				to.picker = step.Name
				t = t.step(step)
			case f.kind == "alpn":
				w.istioALPN = true
			case f.kind == "cors" && to.route.GetRoute() != nil: // Envoy ignores the policy of a redirect or a direct response
				t, ended = w.cors(t, step, own, r)
			case f.kind == "fault":
				t, ended = w.faults(t, step, config, own, r)
			case !passive[f.kind]:
				step.Note = "may modify or deny the request"
				t, ended = w.unsimulatedFilter(t, step, f.message.GetTypedConfig(), own)
			}
		}
		if ended {
			return
		}
	}
	w.unjudged(t, "a filter chain without a router filter")
}

// deserted tells whether a proxy has a cluster, and no endpoint in it.
func (p *Proxy) deserted(name string) bool {
	c := p.cluster(name)
	if c == nil {
		return p.Deserted != nil && p.Deserted(name)
	}
	p.decode(c)
	return len(c.endpoints) == 0 && c.perCall == nil && c.problem == ""
}

// specific unwraps a route's configuration for a filter; off: the filter is not run.
func specific(config *anypb.Any) (own *anypb.Any, off bool) {
	if wrapped, ok := unpack(config, (*routev3.FilterConfig)(nil)).(*routev3.FilterConfig); ok {
		return wrapped.GetConfig(), wrapped.GetDisabled()
	}
	return config, false
}

// httpRBAC enforces rules. Shadow rules decide nothing, but leave their result to
// later filters.
func (w *walk) httpRBAC(t trail, step Step, config *httprbacv3.RBAC, own *anypb.Any, r *request) (trail, bool) {
	if per, ok := unpack(own, (*httprbacv3.RBACPerRoute)(nil)).(*httprbacv3.RBACPerRoute); ok {
		config = per.GetRbac()
	}
	if shadow := config.GetShadowRules(); shadow != nil {
		r.leave("envoy.filters.http.rbac", w.shadowResult(config.GetShadowRulesStatPrefix(), shadow, r))
		t = w.dryRun(t, config.GetShadowRulesStatPrefix(), shadow, r)
	}
	if config.GetMatcher() != nil {
		w.unjudged(t.step(step), "the matcher of "+step.Name)
		return t, true
	}
	return w.authorize(t, step, config.GetRules(), r)
}

// shadowResult returns the dynamic metadata that shadow rules set. r is nil for a connection.
func (w *walk) shadowResult(prefix string, shadow *rbacv3.RBAC, r *request) map[string]any {
	matched, policy := w.policies(shadow, r)
	metadata := map[string]any{prefix + "shadow_engine_result": "denied"}
	if (matched == yes) != (shadow.GetAction() == rbacv3.RBAC_DENY) {
		metadata[prefix+"shadow_engine_result"] = "allowed"
	}
	if matched != no {
		metadata[prefix+"shadow_effective_policy_id"] = policy
	}
	return metadata
}

// leave adds to a filter's dynamic metadata.
func (r *request) leave(filter string, data map[string]any) {
	was, _ := r.data[filter].(map[string]any)
	if r.data == nil {
		r.data = map[string]any{}
	}
	if was == nil {
		was = map[string]any{}
		r.data[filter] = was
	}
	maps.Copy(was, data)
}

// faults aborts a share of the requests; delays do not change the answer.
func (w *walk) faults(t trail, step Step, config proto.Message, own *anypb.Any, r *request) (trail, bool) {
	fault, _ := config.(*faultv3.HTTPFault)
	if per, ok := unpack(own, (*faultv3.HTTPFault)(nil)).(*faultv3.HTTPFault); ok {
		fault, t = per, t.mayBe(unsimulatedWithin(per))
	}
	if allOf(fault.GetHeaders(), func(h *routev3.HeaderMatcher) verdict { return w.proxy.header(h, r) }) == no {
		return t, false
	}
	if delay := fault.GetDelay(); delay != nil {
		t.effects.Delay, t.effects.DelayShare = delay.GetFixedDelay().AsDuration(), fraction(delay.GetPercentage())
	}
	if fault.GetAbort() == nil {
		return t, false
	}
	share := fraction(fault.GetAbort().GetPercentage())
	status := int(fault.GetAbort().GetHttpStatus())
	if status == 0 && fault.GetAbort().GetHeaderAbort() == nil {
		status = 200 // gRPC tells its status in a header of its own
	}
	if share == 0 || status == 0 {
		return t, false
	}
	step.Note = "injects an abort"
	w.end(t.part(share).step(step), Outcome{Fate: Refused, Status: status, GRPC: code.Code(fault.GetAbort().GetGrpcStatus()), Flag: "FI", Details: "fault_filter_abort"})
	return t.part(1 - share), share == 1
}
