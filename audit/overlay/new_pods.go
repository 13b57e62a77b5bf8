package overlay

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/model/revisions"
)

// resettle gives the pods that were predicted for a workload of base what the
// template does not decide and the pods before them had: the node, and, unless
// what injection goes by changed, the proxy as it was injected.
func (l *laying) resettle(rows *snapshot.Snapshot) {
	next := map[snapshot.Key]int{}
	for i := range rows.Pods {
		p := &rows.Pods[i]
		k, ok := l.workloadOf(p)
		isPredicted := p.Assumed && !l.given[p.Key()]
		if !isPredicted || !ok || len(l.left[k]) == 0 {
			continue
		}
		old := l.left[k][min(next[k]+l.stay[k], len(l.left[k])-1)]
		next[k]++
		p.Node = cmp.Or(p.Node, old.Node)
		if p.Proxy != nil && old.Proxy != nil {
			l.inheritProxy(p, old, k)
			if next[k] == 1 && l.getsPendingSettings(p, old) {
				rows.Gaps = append(rows.Gaps, result.Gap{
					Kind: result.Assumed, Object: result.Ref{Kind: k.Kind, Namespace: k.Namespace, Name: k.Name, Source: p.Source}, Counted: true,
					Text: "the new pods also get proxy settings that the running pods lack, because defaultConfig or a ProxyConfig " +
						"has changed since they started. If requests fail, check those settings",
				})
			}
		}
	}
}

// inheritProxy gives a new pod the proxy of its predecessor, updated for the pod's revision, unless the injection differs otherwise.
func (l *laying) inheritProxy(pod, old *snapshot.Pod, workload snapshot.Key) {
	before, after := l.workload(workload).Template, l.templates[workload]
	if before == nil || !sameInjection(before, after) {
		return
	}
	inherited := *pod
	inherited.Proxy = old.Proxy
	from, to := old.Annotations[revisions.Key], pod.Annotations[revisions.Key]
	keepsLabel := before.Labels[revisions.Key] == after.Labels[revisions.Key]
	if l.onlyDrifted[workload] && keepsLabel && l.injector().isOutdated(old) {
		pod.Proxy = old.Proxy
		pod.Annotations = labels.Merge(pod.Annotations, labels.Set{revisions.Key: cmp.Or(from, to)})
		return
	}
	if from != "" && from != to && l.enrollment().Move(&inherited, after, from, to) {
		*pod = inherited
	} else if keepsLabel && !l.injectsAnew(workload.Namespace) {
		pod.Proxy = old.Proxy
		if to != "" && (old.Assumed || l.injector().HasProxySettings(to)) {
			l.enrollment().Move(pod, after, to, to)
		}
	}
}

// getsPendingSettings reports whether a new pod differs from its predecessor in settings that were edited before the change.
func (l *laying) getsPendingSettings(pod, old *snapshot.Pod) bool {
	base := l.injector()
	revision := base.Serving(old)
	if slices.Equal(pod.Proxy.Env, old.Proxy.Env) || base.awaitsMove(old) || !base.isOutdated(old) {
		return false
	}
	return base.HasProxySettings(revision) && !slices.Equal(base.reinjected(*old, revision, revision).Proxy.Env, old.Proxy.Env)
}
