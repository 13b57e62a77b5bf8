package change

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/overlay"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/reach"
)

// partlyInAllClusters is overlay.Partly for each cluster. The changed objects are grouped by cluster.
func partlyInAllClusters(base, head *snapshot.Snapshot, changed map[string]map[snapshot.Key]bool) *snapshot.Snapshot {
	out := base.WithCluster("", overlay.Partly(base, head, changed[""]))
	for name, objects := range changed {
		if name != "" {
			cluster := overlay.Partly(base.In(name), head.In(name), objects)
			cluster.MarkRemote(name) // for the EndpointSlices that were synthesized again
			out = out.WithCluster(name, cluster)
		}
	}
	return out
}

// unknownPrimaryGaps reports changed Istio resources in remote clusters if the input has no istiod at all.
// Whether such a resource applies depends on which clusters are primaries.
func unknownPrimaryGaps(head *snapshot.Snapshot, inputs []result.Input) (gaps []result.Gap) {
	for i := range inputs {
		ref := inputs[i].Ref()
		isConfig := snapshot.IsConfigKind(ref.Kind) || snapshot.NewRoutingSpec(ref.Kind) != nil
		if ref.Cluster != "" && isConfig && len(head.Istiods)+len(head.In(ref.Cluster).Istiods) == 0 {
			gaps = append(gaps, result.Gap{Kind: result.Unmodelled, Object: ref, Blocks: result.BlocksRequests,
				Text: "this change applies only if cluster " + ref.Cluster +
					" runs its own istiod, and the input does not show whether it does. Add each cluster's Istio installation to the input"})
		}
	}
	return gaps
}

// nameOfPod identifies a pod on both sides of a comparison.
func nameOfPod(pod *dataplane.Pod) podName {
	return podName{pod.Namespace, result.InCluster(pod.Name, pod.Cluster)}
}

// remoteName returns the cluster of a diff's proxies as objects and pods name it.
func remoteName(d *result.Diff, cluster string) string {
	return d.Base.Mesh.RemoteName(d.Head.Mesh.RemoteName(cluster))
}

// multiclusterGaps reports the changes whose effect on requests between clusters cannot be traced.
func (a *Analysis) multiclusterGaps() []result.Gap {
	base, head := a.networks[reach.Base], a.networks[reach.Head]
	gaps := unknownPrimaryGaps(head.Mesh.Snapshot, a.diff.Inputs)
	usesAmbient := func(n *dataplane.Network) bool {
		return n.Mesh.Multicluster() && slices.ContainsFunc(n.Pods(), func(pod *dataplane.Pod) bool { return pod.Ambient })
	}
	if len(a.diff.Inputs) > 0 && (usesAmbient(base) || usesAmbient(head)) {
		gaps = append(gaps, result.Gap{Kind: result.Unmodelled, Blocks: result.BlocksRequests,
			Text: "the mesh has ambient pods and several clusters. Ambient traffic between clusters is not modeled, and this change may affect it"})
	}
	return slices.Concat(gaps, membershipGaps(base.Mesh, head.Mesh), mergedNetworkGaps(base.Mesh, head.Mesh),
		fixedAddressGaps(base.Mesh, head.Mesh), missingClusterGaps(base, head))
}
