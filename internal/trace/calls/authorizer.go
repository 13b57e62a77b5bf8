package calls

import (
	"cmp"
	"net/http"
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	authzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_authz/v3"
	networkauthzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/ext_authz/v3"
	"google.golang.org/protobuf/types/known/anypb"
)

// AuthorizerCheck is the request that an ext_authz filter sends to an external authorizer.
type AuthorizerCheck struct {
	Step          int    // index of the filter in Branch.Steps
	Cluster       string // empty: the filter does not use a cluster
	Request       Call
	FailOpen      bool // the original request continues if the authorizer is unreachable
	StatusOnError int  // 0 for a TCP connection, which is closed
}

// Failure returns the outcome of the original request if the authorizer is unreachable.
func (c *AuthorizerCheck) Failure() Outcome {
	return Outcome{Fate: Refused, Status: c.StatusOnError, Flag: "UAEX", Cluster: c.Cluster, Details: "ext_authz_error"}
}

// Send routes an HTTP request that the proxy itself originates to one of its clusters.
func (p *Proxy) Send(cluster string, c Call) Walk {
	w := &walk{proxy: p, call: c}
	w.call.Protocol = HTTP1 // Envoy's internal client counts as HTTP/1.1 for clusters that reuse the downstream protocol
	w.call.Via = Direct     // it has no original destination
	w.upstream(trail{share: 1}, cluster, http.StatusServiceUnavailable, c)
	return w.branches
}

func (w *walk) externalAuthorization(t trail, step Step, config *authzv3.ExtAuthz, own *anypb.Any, r *request) (trail, bool) {
	enabled := yes
	if only := config.GetFilterEnabledMetadata(); only != nil {
		enabled = w.proxy.metadata(only, r.data)
	}
	perRoute, _ := unpack(own, (*authzv3.ExtAuthzPerRoute)(nil)).(*authzv3.ExtAuthzPerRoute)
	if on := config.GetFilterEnabled(); enabled == no || perRoute.GetDisabled() || on != nil && fraction(on.GetDefaultValue()) == 0 {
		return t, false
	}
	check := AuthorizerCheck{
		Step: len(t.steps), Request: w.checkRequest(config, r), FailOpen: config.GetFailureModeAllow(),
		Cluster:       authorizer(config),
		StatusOnError: cmp.Or(int(config.GetStatusOnError().GetCode()), http.StatusForbidden),
	}
	r.supplyHeaders(config)
	return w.requestCheck(t, step, check, enabled, "request")
}

// connectionAuthorization applies a network ext_authz filter, given the dynamic metadata of the connection.
func (w *walk) connectionAuthorization(t trail, step Step, config *networkauthzv3.ExtAuthz, metadata map[string]any) (trail, bool) {
	enabled := yes
	if only := config.GetFilterEnabledMetadata(); only != nil {
		enabled = w.proxy.metadata(only, metadata)
	}
	if enabled == no {
		return t, false
	}
	grpc := config.GetGrpcService().GetEnvoyGrpc()
	check := AuthorizerCheck{
		Step: len(t.steps), Cluster: grpc.GetClusterName(), Request: grpcCheck(grpc), FailOpen: config.GetFailureModeAllow(),
	}
	return w.requestCheck(t, step, check, enabled, "connection")
}

// requestCheck records a check, or ends the trail if the authorizer has no endpoints.
func (w *walk) requestCheck(t trail, step Step, check AuthorizerCheck, enabled verdict, subject string) (trail, bool) {
	if enabled == yes && !check.FailOpen && w.proxy.deserted(check.Cluster) {
		step.Note = "denies the " + subject + " because it cannot reach " + check.Cluster
		w.end(t.step(step), check.Failure())
		return t, true
	}
	if enabled == yes {
		t.effects.Checks = append(slices.Clip(t.effects.Checks), check)
	}
	step.Note = "may deny the " + subject
	return t.step(step).may(step.Name), false
}

// checkRequest builds the request to the authorizer. An HTTP check keeps the original method, host and path
// (Envoy ext_authz_http_impl.cc).
func (w *walk) checkRequest(config *authzv3.ExtAuthz, r *request) Call {
	if grpc := config.GetGrpcService().GetEnvoyGrpc(); grpc != nil {
		return grpcCheck(grpc)
	}
	service := config.GetHttpService()
	c := Call{Protocol: HTTP1, Method: r.method, Authority: r.authority, Header: http.Header{}}
	c.Path = service.GetPathPrefix() + r.path
	allowed := cmp.Or(config.GetAllowedHeaders(), service.GetAuthorizationRequest().GetAllowedHeaders()).GetPatterns()
	for name, value := range r.headers {
		if name == "authorization" || anyOf(allowed, func(m *nameMatcher) verdict { return w.proxy.text(m, name) }) == yes {
			c.Header.Set(name, value)
		}
	}
	for _, h := range service.GetAuthorizationRequest().GetHeadersToAdd() {
		c.Header.Set(h.GetKey(), h.GetValue())
	}
	c.Authority = cmp.Or(c.Header.Get("Host"), c.Authority)
	return c
}

// authorizer returns the cluster of an external authorizer.
func authorizer(config *authzv3.ExtAuthz) string {
	return cmp.Or(config.GetGrpcService().GetEnvoyGrpc().GetClusterName(), config.GetHttpService().GetServerUri().GetCluster())
}

func grpcCheck(grpc *corev3.GrpcService_EnvoyGrpc) Call {
	return Call{
		Protocol: HTTP2, Method: http.MethodPost, Authority: cmp.Or(grpc.GetAuthority(), grpc.GetClusterName()),
		Path: "/envoy.service.auth.v3.Authorization/Check", Header: http.Header{"Content-Type": {"application/grpc"}},
	}
}
