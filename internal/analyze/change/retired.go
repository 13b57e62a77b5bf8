package change

import (
	"strconv"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/load/idle"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// mayBeRetired reports a workload at 0 replicas, before or after the change. An edit
// of its service account shows that it is meant to run again.
func mayBeRetired(client *reach.Client) bool {
	before, after := client.Pods[reach.Base], client.Pods[reach.Head]
	isScaledToZero := idle.MayBeRetired(before.Pod) || idle.MayBeRetired(after.Pod)
	return isScaledToZero && !client.IsAssumed() && before.ServiceAccount == after.ServiceAccount
}

// scaledToZero returns the workloads, as NAMESPACE/NAME, that are at 0 replicas in every cluster after the change.
// It omits Knative's revisions, which can start on demand. The comparison can be nil.
func scaledToZero(c *reach.Comparison) sets.Set[string] {
	if c == nil {
		return nil
	}
	stopped, running := sets.New[string](), sets.New[string]()
	for _, client := range c.Clients {
		pod := client.Pods[reach.Head]
		if client.Kind != reach.Workload || pod == nil {
			continue
		}
		isStopped := idle.MayBeRetired(pod.Pod) && pod.Labels[dependency.KnativeServiceLabel] == ""
		if isStopped && !client.IsAssumed() {
			stopped.Insert(dependencyClient(client.Name()).String())
		} else {
			running.Insert(dependencyClient(client.Name()).String())
		}
	}
	return stopped.Difference(running)
}

// classifyKnativeRevisions handles the revisions that are scaled to zero. The newest starts on demand, so it is not retired.
// Knative keeps the Deployments of earlier revisions, whose templates can name hosts that the application no longer uses.
func (c *classifier) classifyKnativeRevisions() {
	const label = "serving.knative.dev/configuration"
	revisionOf := func(pod *dataplane.Pod) (configuration [3]string, generation int) {
		generation, _ = strconv.Atoi(pod.Labels[label+"Generation"]) // 0 for other workloads
		return [3]string{pod.Cluster, pod.Namespace, pod.Labels[label]}, generation
	}
	if c.retired.Empty() {
		return
	}
	newest := map[[3]string]int{}
	for _, pod := range c.Networks[reach.Head].Pods() {
		configuration, generation := revisionOf(pod)
		newest[configuration] = max(newest[configuration], generation)
	}
	var current reach.Set
	for id := range c.retired.All {
		switch configuration, generation := revisionOf(c.Clients[id].Pods[reach.Head]); {
		case generation == 0:
		case generation < newest[configuration]:
			c.superseded.Add(id)
		default:
			current.Add(id)
		}
	}
	c.retired = c.retired.Without(current)
}

// splitRetired moves the clients that may be retired to a potential failure, unless they name the host or were observed using it.
// Missing traffic data is no reason to presume otherwise, because a workload without pods reports nothing.
func (c *classifier) splitRetired(v *verdict) []*verdict {
	canBlock := v.category == broken || v.category == passthrough || v.category == uncertain
	if !canBlock || !v.Clients.Overlaps(c.retired) {
		return nil
	}
	retired := v.Clients.Intersect(c.retired)
	needing := c.witnesses.Declared(v.request(), retired.Without(c.superseded))
	needing.AddAll(c.witnesses.Observed(v.request(), retired))
	potential := *v
	potential.category = unused
	potential.Clients = retired.Without(needing)
	v.Clients = v.Clients.Without(potential.Clients)
	if potential.Clients.Empty() || v.category != broken {
		return nil
	}
	return []*verdict{&potential}
}
