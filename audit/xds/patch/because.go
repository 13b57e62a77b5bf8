package patch

import (
	"slices"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// patchReason tells of a patch that a resource is looked up for and that
// matches it.
func (b *Patcher) patchReason(rule string, p *Patch) result.ReasonID {
	return b.Rec.Included(result.Reason{Rule: rule, Object: p.Filter.Ref(), Field: p.Field(), Text: "patched by an EnvoyFilter"})
}

// AppliedReasons returns a reason for each patch that the last call of Listener or Routes applied.
func (b *Patcher) AppliedReasons() (ids []result.ReasonID) {
	slices.SortStableFunc(b.applied, func(p, q *Patch) int { return int(p.ApplyTo - q.ApplyTo) })
	for _, p := range b.applied {
		switch p.ApplyTo {
		case networking.EnvoyFilter_ROUTE_CONFIGURATION, networking.EnvoyFilter_VIRTUAL_HOST, networking.EnvoyFilter_HTTP_ROUTE:
			ids = append(ids, b.patchReason("VIS-11", p))
		default:
			addsAnother := p.ApplyTo == networking.EnvoyFilter_LISTENER && p.Operation == networking.EnvoyFilter_Patch_ADD
			if !addsAnother {
				ids = append(ids, b.patchReason("LDS-14", p))
			}
		}
	}
	return ids
}

// ListenerReasons returns a reason for each patch that applies to a listener.
//
// Deprecated: Call AppliedReasons after Listener, which avoids patching twice.
func (b *Patcher) ListenerReasons(l *listenerv3.Listener, e *Set, context networking.EnvoyFilter_PatchContext) []result.ReasonID {
	b.Listener(l, nil, e, context)
	return b.AppliedReasons()
}

// ClusterReasons are the reasons for what EnvoyFilters change of a cluster;
// hosts are as in Cluster.
func (b *Patcher) ClusterReasons(c *clusterv3.Cluster, e *Set, context networking.EnvoyFilter_PatchContext, hosts []string) []result.ReasonID {
	if b.Brief {
		return nil
	}
	var ids []result.ReasonID
	for _, p := range e.Of(networking.EnvoyFilter_CLUSTER) {
		if p.merges() && p.in(context) && clusterMatches(c, p.Match.GetCluster(), hosts) {
			ids = append(ids, b.patchReason("CDS-16", p))
		}
	}
	return ids
}

// RouteReasons are the reasons for what EnvoyFilters change of a route
// configuration.
//
// Deprecated: Call AppliedReasons after Routes, which omits the patches that match no virtual host or route.
func (b *Patcher) RouteReasons(name string, e *Set, context networking.EnvoyFilter_PatchContext, servicePorts func(int) []int) []result.ReasonID {
	if b.Brief {
		return nil
	}
	r := &routePatcher{Patcher: b, rc: &routev3.RouteConfiguration{Name: name}, context: context, servicePorts: servicePorts}
	var ids []result.ReasonID
	for _, kind := range []networking.EnvoyFilter_ApplyTo{
		networking.EnvoyFilter_ROUTE_CONFIGURATION, networking.EnvoyFilter_VIRTUAL_HOST, networking.EnvoyFilter_HTTP_ROUTE,
	} {
		for _, p := range e.Of(kind) {
			if r.matches(p) {
				ids = append(ids, b.patchReason("VIS-11", p))
			}
		}
	}
	return ids
}
