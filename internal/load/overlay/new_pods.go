package overlay

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/revisions"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// resettle returns the added pods of existing workloads, with the nodes and proxies that they inherit from their predecessors.
// The gaps name the workloads whose new pods get the settings of an earlier change.
func (l *laying) resettle(added []snapshot.Pod, head *snapshot.Snapshot) (pods []snapshot.Pod, gaps []result.Gap) {
	if len(l.left) == 0 {
		return nil, nil
	}
	r := &restart{before: l.injector(), after: newInjector(head, "")}
	counts, isReported := map[snapshot.Key]int{}, map[snapshot.Key]bool{}
	for _, pod := range added {
		k, ok := l.workloadOf(&pod)
		isPredicted := pod.Assumed && !l.given[pod.Key()]
		if !isPredicted || !ok || len(l.left[k]) == 0 {
			continue
		}
		replica := l.stay[k] + counts[k]
		counts[k]++
		old := l.left[k][min(replica, len(l.left[k])-1)]
		pod.Node = cmp.Or(pod.Node, old.Node)
		if pod.Proxy != nil && old.Proxy != nil {
			pod = l.inheritProxy(r, pod, old, k, replica)
		}
		pods = append(pods, pod)
		if isReported[k] {
			continue
		}
		if settings := r.before.pendingSettingsIn(&pod, old); len(settings) > 0 {
			isReported[k] = true
			gaps = append(gaps, effect.PendingSettings(result.Ref{Kind: k.Kind, Namespace: k.Namespace, Name: k.Name, Source: pod.Source}, settings))
		}
	}
	return pods, gaps
}

// inheritProxy gives a new pod the proxy that its predecessor has after a restart, unless their templates differ in their injection.
func (l *laying) inheritProxy(r *restart, pod snapshot.Pod, old *snapshot.Pod, workload snapshot.Key, replica int) snapshot.Pod {
	before, after := l.workload(workload).Template, l.templates[workload]
	if before == nil || !sameInjection(before, after) {
		return pod
	}
	pod.Proxy = old.Proxy
	to := r.after.Current(&pod)
	if to == "" { // no injector selects the pod
		return pod
	}
	from := cmp.Or(r.before.Current(old), r.before.Target(old), to)
	predatesChange := l.onlyDrifted[workload] && replica < l.revisions.baseReplicas(workload, len(l.left[workload]))
	keepsLabel := before.Labels[revisions.Key] == after.Labels[revisions.Key]
	if predatesChange && keepsLabel && r.before.isOutdated(old) {
		pod.Annotations = labels.Merge(pod.Annotations, labels.Set{revisions.Key: from})
		return pod
	}
	return r.reinjected(pod, old.Labels, from, to)
}

// pendingSettingsIn names the pending settings of a running pod in which a new pod differs from it.
func (x *injector) pendingSettingsIn(pod, running *snapshot.Pod) []string {
	differences := x.differences(running.Proxy, pod.Proxy)
	if len(differences) == 0 {
		return nil
	}
	return slices.DeleteFunc(x.pendingSettings(running), func(name string) bool { return !slices.Contains(differences, name) })
}
