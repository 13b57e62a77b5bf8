package overlay

import (
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Pending has two meshes after the restarts that both of them await.
type Pending struct {
	Base, Head *snapshot.Snapshot
	// Settings names what each of those pods gets with its restart.
	Settings map[snapshot.Key][]string
}

// AfterPendingRestarts restarts the pods that await a restart in both meshes, if that can change the outcome of requests.
// revisionsDiffer decides that for a move to another revision. The result is nil if there are no such pods.
func AfterPendingRestarts(base, head *snapshot.Snapshot, revisionsDiffer func(from, to string) bool) *Pending {
	p := &Pending{Base: base, Head: head, Settings: map[snapshot.Key][]string{}}
	for name, cluster := range head.Clusters() {
		before, after := newInjector(base, name), newInjector(head, name)
		current := map[snapshot.OwnerRef]*snapshot.Pod{} // the replicas of a pod that awaits nothing usually have the same proxy
		var inBase, inHead []snapshot.Pod
		for i := range cluster.Pods {
			pod := &cluster.Pods[i]
			old := snapshot.Find(base.In(name).Pods, pod.Key())
			willRestart := !pod.Assumed && !pod.Moved && pod.Owner.Kind != "Job" && !hasEnded(pod)
			if !willRestart || !isRunningIn(old, pod) || isReplicaOf(current[pod.Owner], pod) {
				continue
			}
			awaited := after.awaitedSettings(pod, revisionsDiffer)
			if len(awaited) == 0 || !slices.Equal(awaited, before.awaitedSettings(old, revisionsDiffer)) {
				current[pod.Owner] = pod
				continue
			}
			p.Settings[pod.Key()] = awaited
			inBase = append(inBase, before.restarted(*old))
			inHead = append(inHead, after.restarted(*pod))
		}
		p.Base = withPods(p.Base, name, inBase)
		p.Head = withPods(p.Head, name, inHead)
	}
	if len(p.Settings) == 0 {
		return nil
	}
	return p
}

// isRunningIn reports whether the head still has a pod of the base. old can be nil.
func isRunningIn(old, pod *snapshot.Pod) bool {
	return old != nil && old.Assumed == pod.Assumed && sameProxy(old.Proxy, pod.Proxy)
}

func isReplicaOf(other, pod *snapshot.Pod) bool {
	isSibling := other != nil && pod.Owner.Name != "" && other.Namespace == pod.Namespace
	return isSibling && sameProxy(other.Proxy, pod.Proxy) && maps.Equal(other.Annotations, pod.Annotations)
}

// awaitedSettings names the results of a pod's next restart that can change the outcome of requests.
func (x *injector) awaitedSettings(pod *snapshot.Pod, revisionsDiffer func(from, to string) bool) []string {
	if pod.Proxy == nil || !x.awaitsMove(pod) {
		return slices.DeleteFunc(x.pendingSettings(pod), func(name string) bool { return !x.decidesRequests(pod, name) })
	}
	from, to := x.Current(pod), x.Target(pod)
	changesProxy := slices.ContainsFunc(x.differences(pod.Proxy, x.restarted(*pod).Proxy), effect.DecidesRequests)
	if changesProxy || revisionsDiffer(from, to) {
		return []string{"revision " + to}
	}
	return nil
}

func (x *injector) decidesRequests(pod *snapshot.Pod, setting string) bool {
	if setting == "ISTIO_META_ENABLE_HBONE" { // a waypoint accepts HBONE without it (Istio pilot/pkg/model, EnableHBONEListen)
		gateway := x.GatewayOf(pod)
		return gateway == nil || !gateway.IsWaypoint()
	}
	return effect.DecidesRequests(setting)
}

// restarted returns a pod after its next restart in an unchanged mesh.
func (x *injector) restarted(pod snapshot.Pod) snapshot.Pod {
	r := &restart{before: x, after: x}
	pod.Moved = true
	switch {
	case !pod.Assumed && x.predatesInjectionLabels(&pod):
		return r.withToggledSidecar(pod)
	case x.awaitsMove(&pod):
		return x.reinjected(pod, x.Current(&pod), x.Target(&pod))
	}
	return r.reinjected(pod, pod.Labels, x.Serving(&pod), x.Serving(&pod))
}
