package overlay

import (
	"maps"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/complete"
	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// Restarted returns the head after a restart of the pods that gain or lose a sidecar because their Namespace's labels changed.
// It returns nil if there are no such pods.
func Restarted(base, head *snapshot.Snapshot) *snapshot.Snapshot {
	relabeled := map[string]labelChange{}
	for i := range head.Namespaces {
		after := &head.Namespaces[i]
		before := snapshot.Find(base.Namespaces, after.Key())
		if before != nil && !before.Implied && !after.Implied && !maps.Equal(before.Labels, after.Labels) {
			relabeled[after.Name] = labelChange{before.Labels, after.Labels}
		}
	}
	if len(relabeled) == 0 {
		return nil
	}
	l := newLaying(head, &load.Result{}, nil)
	enrollment := sync.OnceValue(func() *complete.Enrollment { return complete.NewEnrollment(l.input(), head.Overrides) })
	var pods []snapshot.Pod
	for _, pod := range head.Pods {
		labels, changed := relabeled[pod.Namespace]
		if !changed || complete.Injects(labels.before, &pod) == complete.Injects(labels.after, &pod) {
			continue
		}
		workload, _ := l.workloadOf(&pod)
		if w := l.workload(workload); w != nil && w.Template != nil && runsProxy(w.Template, result.Sidecar) {
			continue // injected by hand
		}
		restarted := pod
		switch injected := l.addSidecar(&restarted, enrollment()); {
		case injected && pod.Proxy == nil:
			pods = append(pods, restarted)
		case !injected && runsProxy(&pod, result.Sidecar):
			l.removeSidecar(&restarted)
			pods = append(pods, restarted)
		}
	}
	if len(pods) == 0 {
		return nil
	}
	out := *head
	replacePods(&out, pods)
	return &out
}

// predatesInjectionLabels reports whether a restart would add or remove a pod's sidecar, although the files change no label.
// That is known only if the mesh has the injector's webhooks.
func (l *laying) predatesInjectionLabels(pod, template *snapshot.Pod) bool {
	ns := snapshot.Find(l.base.Namespaces, snapshot.Key{Kind: "Namespace", Name: pod.Namespace})
	usesLabels := template.Proxy == nil && !pod.HostNetwork && pod.Annotations["sidecar.istio.io/inject"] != "true"
	return len(l.base.Webhooks) > 0 && ns != nil && !ns.Implied && !pod.Assumed && usesLabels &&
		complete.Injects(ns.Labels, pod) != (pod.Proxy != nil)
}
