package coverage

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

const declarePort = "If the application listens on port %s, add it to the container's ports."

// checkProbedPorts reports a targetPort that leaves the only kind of port that a pod is known to listen on: that of a probe.
// Without such a probe, it only warns if the application might have moved too. Traces cover the pods that declare their ports.
func (c *Comparison) checkProbedPorts() {
	for _, ref := range c.editedServices() {
		head := c.Head.In(ref.Cluster)
		before, after := c.Base.In(ref.Cluster).Service(ref.Namespace, ref.Name), head.Service(ref.Namespace, ref.Name)
		if before == nil || after == nil {
			continue
		}
		for _, pod := range head.Backends(after) {
			for _, port := range after.Spec.Ports {
				if earlier := before.Port(int(port.Port)); earlier != nil {
					c.checkProbedPort(ref, pod, dataplane.TargetPort(earlier, pod), dataplane.TargetPort(&port, pod))
				}
			}
		}
	}
}

func (c *Comparison) checkProbedPort(service result.Ref, pod *dataplane.Pod, old, now int) {
	isDeclared, declaresOthers := dataplane.DeclaresPort(pod.Pod, now)
	switch {
	case now == 0, old == 0, now == old, isDeclared, declaresOthers, pod.IsProbed(now):
	case pod.IsProbed(old):
		c.gaps.Block("probed-port", service,
			effect.Problem("targetPort changed from %d to %d, but the probes of %s still use port %[1]d.", old, now, workloadName(pod)).
				Next(declarePort, effect.Wording(fmt.Sprint(now))))
	case pod.IsGateway(), pod.IsWaypoint():
	case c.keepsItsPorts(pod):
		c.gaps.Block("undeclared-port", service,
			effect.Problem("targetPort changed from %d to %d, but %s declares no ports.", old, now, workloadName(pod)).
				Next(declarePort, effect.Wording(fmt.Sprint(now))))
	default:
		c.warn(service, fmt.Sprintf("targetPort changed from %d to %d, which the pods do not declare. "+
			"Requests fail unless the application listens on port %[2]d.", old, now))
	}
}

// keepsItsPorts reports whether a pod's template is unchanged, and reads no ConfigMap that could set another port.
func (c *Comparison) keepsItsPorts(pod *dataplane.Pod) bool {
	if pod.Owner.Kind == "" { // without a template, only the modeled fields can be compared
		isEdited := slices.ContainsFunc(c.Diff.Inputs, func(in result.Input) bool { return keyOf(in.Head) == keyOf(pod.Ref()) })
		return !isEdited && !pod.Placeholder()
	}
	kind, name := mesh.OwnerOf(pod.Pod)
	owner := snapshot.Key{Kind: kind, Namespace: pod.Namespace, Name: name}
	before := c.Base.Mesh.Snapshot.In(pod.Cluster).FindWorkload(owner)
	after := c.Head.Mesh.Snapshot.In(pod.Cluster).FindWorkload(owner)
	if before == nil || after == nil || after.Placeholder() {
		return false
	}
	return before.Written == after.Written && (after.Mentions == nil || len(after.Mentions.ConfigMaps) == 0)
}
