package patch

import (
	"slices"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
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
