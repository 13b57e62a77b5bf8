package explain

import (
	"slices"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// chainObject is where the route was written that a connection takes by a filter chain;
// zero: it takes a service's own.
func (x *explainer) chainObject(r *follow.Round) (result.Ref, string) {
	listener, at := r.Branch.At(calls.Listener), r.Branch.At(calls.Chain)
	if listener == nil || at == nil {
		return result.Ref{}, ""
	}
	chain, _ := at.Message.(*listenerv3.FilterChain)
	match := envoy.ChainMatch(chain.GetFilterChainMatch())
	for _, l := range x.config(r.Proxy).Resources.LDS {
		if l.Name != listener.Name {
			continue
		}
		for i := range l.Parts {
			if part := &l.Parts[i]; part.Match != nil && *part.Match == match && !part.By.IsZero() {
				return x.layer4Route(r, part.By)
			}
		}
	}
	return result.Ref{}, ""
}

// layer4Route finds the tls or tcp route of an object that leads to where a call went.
func (x *explainer) layer4Route(r *follow.Round, by result.Ref) (result.Ref, string) {
	to := envoy.ParseClusterName(r.Branch.Outcome.Cluster)
	leads := func(d *networking.RouteDestination) bool {
		return d.GetDestination().GetHost() == to.Host && d.GetDestination().GetSubset() == to.Subset
	}
	for _, vs := range r.Proxy.View.VirtualServices {
		if vs.Ref() != by {
			continue
		}
		for i, route := range vs.Spec.GetTls() {
			if slices.ContainsFunc(route.GetRoute(), leads) {
				return vs.Route("tls", i, "")
			}
		}
		for i, route := range vs.Spec.GetTcp() {
			if slices.ContainsFunc(route.GetRoute(), leads) {
				return vs.Route("tcp", i, "")
			}
		}
	}
	return result.Ref{}, ""
}
