package patch

import (
	"slices"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

// Cluster applies the CLUSTER patches of a context; nil: removed
// (CDS-16; Istio pilot/pkg/networking/core/envoyfilter/cluster_patch.go).
// hosts are the services of an inbound cluster, whose name does not tell them.
func (b *Patcher) Cluster(c *clusterv3.Cluster, e *Set, context networking.EnvoyFilter_PatchContext, hosts []string) *clusterv3.Cluster {
	if c == nil || len(e.Of(networking.EnvoyFilter_CLUSTER)) == 0 {
		return c
	}
	b.startPatching(c.GetName(), c)
	owned := false
	for _, p := range e.Of(networking.EnvoyFilter_CLUSTER) {
		if !p.in(context) || !clusterMatches(c, p.Match.GetCluster(), hosts) {
			continue
		}
		b.record(p, true)
		switch p.Operation {
		case networking.EnvoyFilter_Patch_REMOVE:
			b.Rec.Excluded(c.GetName(), result.Reason{Rule: "CDS-16", Object: p.Filter.Ref(), Field: p.Field(), Text: "an EnvoyFilter removes the cluster"})
			return nil
		case networking.EnvoyFilter_Patch_MERGE, networking.EnvoyFilter_Patch_MERGE_AND_REPLACE_LIST:
			value := b.patchedCluster(p)
			if value == nil {
				continue
			}
			if !owned {
				c, owned = proto.Clone(c).(*clusterv3.Cluster), true
			}
			if !mergeTransportSocket(c, value, b.replacesInnerLists(p)) {
				b.mergePatch(c, p)
			}
		}
	}
	return c
}

// clusterMatches tests the cluster match of a patch; without one all clusters match.
func clusterMatches(c *clusterv3.Cluster, m *networking.EnvoyFilter_ClusterMatch, hosts []string) bool {
	switch {
	case m == nil:
		return true
	case m.GetName() != "":
		return m.GetName() == c.GetName()
	}
	name := envoy.ParseClusterName(c.GetName())
	if name.Direction != "inbound" || len(hosts) == 0 {
		hosts = []string{name.Host}
	}
	return (m.GetSubset() == "" || m.GetSubset() == name.Subset) &&
		(m.GetService() == "" || slices.Contains(hosts, m.GetService())) &&
		(m.GetPortNumber() == 0 || int(m.GetPortNumber()) == name.Port)
}

// addedCluster is a cluster that an ADD patch makes.
type addedCluster struct {
	Patch   *Patch
	Cluster *clusterv3.Cluster
}

// AddedClusters are the clusters that ADD patches make in a context.
func (b *Patcher) AddedClusters(e *Set, context networking.EnvoyFilter_PatchContext) []addedCluster {
	var out []addedCluster
	for _, p := range e.adding(networking.EnvoyFilter_CLUSTER, context) {
		if c := b.patchedCluster(p); c != nil {
			out = append(out, addedCluster{p, c})
		}
	}
	return out
}

func (a addedCluster) Reason() result.Reason {
	return result.Reason{Rule: "CDS-16", Object: a.Patch.Filter.Ref(), Field: a.Patch.Field(), Text: "an EnvoyFilter adds the cluster"}
}

// patchedCluster is the cluster in a patch's value; nil if there is none.
func (b *Patcher) patchedCluster(p *Patch) *clusterv3.Cluster {
	c, _ := b.Value(p).(*clusterv3.Cluster)
	return c
}
