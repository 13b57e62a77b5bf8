package coverage

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/dataplane"
)

// checkClusters reports the changes whose effect on requests between clusters cannot be traced.
func (c *Comparison) checkClusters() {
	base, head := c.Base.Mesh, c.Head.Mesh
	c.checkUnknownPrimary()
	usesAmbient := func(n *dataplane.Network) bool {
		return n.Mesh.Multicluster() && slices.ContainsFunc(n.Pods(), func(pod *dataplane.Pod) bool { return pod.Ambient })
	}
	if len(c.Diff.Inputs) > 0 && (usesAmbient(c.Base) || usesAmbient(c.Head)) {
		c.block(result.Ref{},
			"the mesh has ambient pods and several clusters. Ambient traffic between clusters is not modeled, and this change may affect it")
	}
	c.add(membershipGaps(base, head), mergedNetworkGaps(base, head), fixedAddressGaps(base, head), missingClusterGaps(c.Base, c.Head))
}

// checkUnknownPrimary reports changed Istio resources in remote clusters if the input has no istiod at all.
// Whether such a resource applies depends on which clusters are primaries.
func (c *Comparison) checkUnknownPrimary() {
	head := c.Head.Mesh.Snapshot
	for i := range c.Diff.Inputs {
		ref := c.Diff.Inputs[i].Ref()
		isConfig := snapshot.IsConfigKind(ref.Kind) || snapshot.NewRoutingSpec(ref.Kind) != nil
		if ref.Cluster != "" && isConfig && len(head.Istiods)+len(head.In(ref.Cluster).Istiods) == 0 {
			c.block(ref, "this change applies only if cluster %s runs its own istiod, and the input does not show whether it does. "+
				"Add each cluster's Istio installation to the input", ref.Cluster)
		}
	}
}
