package overlay

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/uninject"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const deploymentConfigLabel = "deploymentconfig"

// podsOf lists base's pods of a workload by name.
func (l *laying) podsOf(k snapshot.Key) []*snapshot.Pod {
	if l.pods == nil {
		l.pods = map[snapshot.Key][]*snapshot.Pod{}
		for i := range l.base.Pods {
			p := &l.base.Pods[i]
			if w, ok := l.workloadOf(p); ok && !p.Idle {
				l.pods[w] = append(l.pods[w], p)
			}
		}
	}
	return l.pods[k]
}

// activePods returns the pods that count as replicas. Those that a scale-down removes first come last.
func (l *laying) activePods(k snapshot.Key) []*snapshot.Pod {
	pods := slices.DeleteFunc(slices.Clone(l.podsOf(k)), func(p *snapshot.Pod) bool { return p.Terminating || hasEnded(p) })
	rank := func(p *snapshot.Pod) int {
		switch {
		case k.Kind == "StatefulSet":
			return len(p.Name) // db-10 follows db-9
		case p.Ready:
			return 0
		}
		return 1
	}
	slices.SortStableFunc(pods, func(a, b *snapshot.Pod) int { return cmp.Compare(rank(a), rank(b)) })
	return pods
}

func hasEnded(p *snapshot.Pod) bool {
	return p.Phase == string(corev1.PodSucceeded) || p.Phase == string(corev1.PodFailed)
}

// workloadOf follows a pod's owners to its Deployment or CronJob. If the mesh lacks the pod's owner, mesh.OwnerOf decides.
func (l *laying) workloadOf(p *snapshot.Pod) (snapshot.Key, bool) {
	key := func(kind, name string) snapshot.Key {
		return snapshot.Key{Kind: kind, Namespace: p.Namespace, Name: name}
	}
	direct := key(p.Owner.Kind, p.Owner.Name)
	if direct.Kind == "" {
		return direct, false
	}
	if w := l.workload(direct); w != nil {
		if w.Owner.Kind == "Deployment" || w.Owner.Kind == "CronJob" {
			return key(w.Owner.Kind, w.Owner.Name), true
		}
		return direct, true
	}
	return inventory.WorkloadOf(p), true
}

// retirePods removes pods, and reserves their addresses for the new pods of a workload.
func (l *laying) retirePods(workload snapshot.Key, pods []*snapshot.Pod) {
	for i, p := range pods {
		l.dropPod(p)
		if len(p.IPs) > 0 {
			l.assigned.Pod(workload.Kind, workload.Namespace, workload.Name, i, p.IPs[0])
		}
	}
}

// applyPod handles a Pod manifest. A running pod keeps its sidecar. A change to its spec requires creating it again.
func (l *laying) applyPod(pod *corev1.Pod) {
	key := keyOf(load.Object{Obj: pod})
	before := l.pod(key)
	if before != nil && pod.Status.PodIP == "" && len(pod.Status.PodIPs) == 0 {
		if hasSpec(before, snapshot.TemplateOf(&corev1.PodTemplateSpec{ObjectMeta: pod.ObjectMeta, Spec: pod.Spec})) {
			pod.Labels = withKeysOf(pod.Labels, before.Labels, uninject.InjectedLabels...)
			pod.Status = restoreStatus(before)
			l.keptPods[key] = true
		} else if len(before.IPs) > 0 {
			l.assigned.Pod(key.Kind, key.Namespace, key.Name, 0, before.IPs[0])
		}
	}
	if l.keptPods[key] && maps.Equal(before.Labels, pod.Labels) {
		return
	}
	l.moved = append(l.moved, podLabels{pod.Namespace, pod.Labels})
	if before != nil {
		l.movePod(before)
	}
}

// restoreKeptPods gives the pods that applyPod kept their previous state, apart from the labels.
func (l *laying) restoreKeptPods(rows *snapshot.Snapshot) {
	for key := range l.keptPods {
		row, kept := snapshot.Find(rows.Pods, key), *l.pod(key)
		kept.Labels, kept.Source = row.Labels, row.Source
		*row = kept
	}
}
