package reach

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// pairPrimaries pairs the pods of a Flagger primary that only one mesh has with the Canary's target in the other mesh.
// The primary sends the target's requests, but its pods have different labels.
func (c *Comparison) pairPrimaries(unmatched [2][]*dataplane.Pod) (pairs [][2]*dataplane.Pod) {
	for side, pods := range unmatched {
		for _, pod := range pods {
			target, isPrimary := strings.CutSuffix(pod.Workload(), "-primary")
			w := snapshot.Find(c.Networks[side].Mesh.Snapshot.In(pod.Cluster).Workloads, inventory.WorkloadOf(pod.Pod))
			if !isPrimary || w == nil || w.Owner.Kind != "Canary" && w.Annotations[snapshot.AssumedAnnotation] == "" {
				continue
			}
			other := c.Networks[1-side].Pod(dataplane.Source{Cluster: pod.Cluster, Namespace: pod.Namespace, Workload: target})
			if other != nil && !other.IsGateway() {
				var pair [2]*dataplane.Pod
				pair[side], pair[1-side] = pod, other
				pairs = append(pairs, pair)
			}
		}
	}
	return pairs
}
