package overlay

import (
	"cmp"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/revisions"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Moved returns the head after a restart of each pod for which the change alters the proxy of its replacement: its presence,
// revision, version or settings. The pods keep their names and addresses.
// A pod that already awaits a restart in the base restarts only if the change alters the result of that restart.
func Moved(base, head *snapshot.Snapshot) *snapshot.Snapshot {
	_, restarted := MovedPair(base, head)
	return restarted
}

// MovedPair is like Moved, and also restarts those pods in the base if they already await a restart there.
// What is pending on both sides is then no difference between them. It returns the base itself if there are no such pods.
func MovedPair(base, head *snapshot.Snapshot) (restartedBase, restartedHead *snapshot.Snapshot) {
	restartedBase, restartedHead = base, head
	for name := range head.Clusters() {
		pending, pods := restartedPods(base, head, name)
		restartedBase = withPods(restartedBase, name, pending)
		restartedHead = withPods(restartedHead, name, pods)
	}
	return restartedBase, restartedHead
}

// withPods returns a mesh in which some pods of one cluster are replaced.
func withPods(m *snapshot.Snapshot, cluster string, pods []snapshot.Pod) *snapshot.Snapshot {
	if len(pods) == 0 {
		return m
	}
	replaced := *m.In(cluster)
	replacePods(&replaced, pods)
	return m.WithCluster(cluster, &replaced)
}

// Restarted is like Moved for one cluster, but restarts only the pods that gain or lose a sidecar.
// It returns nil if there are no such pods.
func Restarted(base, head *snapshot.Snapshot) *snapshot.Snapshot {
	_, pods := restartedPods(base, head, "")
	pods = slices.DeleteFunc(pods, func(pod snapshot.Pod) bool {
		return (pod.Proxy == nil) == (snapshot.Find(head.Pods, pod.Key()).Proxy == nil)
	})
	if len(pods) == 0 {
		return nil
	}
	out := *head
	replacePods(&out, pods)
	return &out
}

// restart compares the replacements of one cluster's pods before and after a change.
type restart struct {
	before, after *injector
	edits         revisions.Edits
	repatched     sets.Set[snapshot.Key] // see repatchedPods
}

// restartedPods returns the replacements in the base and in the head.
func restartedPods(base, head *snapshot.Snapshot, cluster string) (pending, pods []snapshot.Pod) {
	r := &restart{before: newInjector(base, cluster), after: newInjector(head, cluster)}
	r.edits = revisions.EditsBetween(r.before.Index, r.after.Index)
	if r.edits.IsEmpty() && revisions.SameTargets(base.In(cluster), head.In(cluster)) {
		return nil, nil
	}
	r.repatched = r.repatchedPods()
	for _, pod := range head.In(cluster).Pods {
		old := snapshot.Find(base.In(cluster).Pods, pod.Key())
		replacement := r.replacementOf(pod, old)
		if sameProxy(replacement.Proxy, pod.Proxy) && maps.Equal(replacement.Annotations, pod.Annotations) {
			continue
		}
		replacement.Moved = old != nil && (pod.Moved || maps.Equal(old.Labels, pod.Labels))
		pods = append(pods, replacement)
		if isRunningIn(old, &pod) && r.keepsPendingRestart(old, &replacement) {
			pending = append(pending, r.before.restarted(*old))
		}
	}
	return pending, pods
}

// keepsPendingRestart reports whether a pod awaits a restart in the base, whose result the change builds on.
// That is false if the change itself decides the pod's revision, the presence of its proxy, or the version that it awaits.
func (r *restart) keepsPendingRestart(old, replacement *snapshot.Pod) bool {
	if old.Proxy == nil || replacement.Proxy == nil {
		return false
	}
	if r.before.awaitsMove(old) {
		return r.before.Target(old) == r.after.Serving(replacement)
	}
	settings := r.before.pendingSettings(old)
	if slices.Equal(settings, []string{versionSetting}) {
		return r.before.imageFor(*old, r.before.Serving(old)) == replacement.Proxy.Image
	}
	return len(settings) > 0 && !slices.Contains(settings, injectionSetting)
}

// replacementOf returns the pod itself unless the change alters its replacement. old is the same pod in the base, or nil.
func (r *restart) replacementOf(pod snapshot.Pod, old *snapshot.Pod) snapshot.Pod {
	previous, target := r.before.Target(&pod), r.after.Target(&pod)
	current := cmp.Or(r.before.Current(&pod), previous)
	isUntouched := old != nil && sameProxy(old.Proxy, pod.Proxy) // otherwise, the head created it
	gainsSidecar := pod.Proxy == nil && previous == "" && target != ""
	switch {
	case gainsSidecar, r.losesSidecar(&pod, previous, target):
		return r.withToggledSidecar(pod)
	case pod.Proxy == nil, runsProxy(&pod, result.Ztunnel):
		return pod
	case target != previous && target != current:
		return r.after.reinjected(pod, current, target)
	case !isUntouched:
		return pod
	case r.after.awaitsMove(&pod):
		return r.withPendingMove(pod, current, target)
	case r.after.hasWrittenProxy(&pod):
		return r.withPreviewedVersion(pod)
	}
	return r.withNewSettings(pod)
}

// losesSidecar reports whether the change restarts a pod without its sidecar. previous and target are the injecting revisions.
func (r *restart) losesSidecar(pod *snapshot.Pod, previous, target string) bool {
	if !runsProxy(pod, result.Sidecar) || target != "" {
		return false
	}
	return previous != "" || r.cancelsAmbientMode(pod)
}

// cancelsAmbientMode reports whether a pod's replacement would be in ambient mode only before the change.
func (r *restart) cancelsAmbientMode(pod *snapshot.Pod) bool {
	return r.before.ofCluster().Captures(pod) && !r.after.ofCluster().Captures(pod)
}

func (r *restart) withToggledSidecar(pod snapshot.Pod) snapshot.Pod {
	hasKnownLabels := r.before.namespaceOf(&pod) != nil && r.after.namespaceOf(&pod) != nil
	if !hasKnownLabels || r.after.hasWrittenProxy(&pod) {
		return pod
	}
	pod.Annotations = withoutKeys(pod.Annotations, snapshot.RedirectionAnnotation)
	if pod.Proxy == nil {
		r.after.cluster.addSidecar(&pod, r.after.ofCluster())
	} else {
		r.after.cluster.removeSidecar(&pod)
	}
	markCaptured(&pod, r.after.ofCluster())
	return pod
}

// withPendingMove moves a pod that already awaits a move, if the change edits what only its next revision would give it.
func (r *restart) withPendingMove(pod snapshot.Pod, current, target string) snapshot.Pod {
	moved := r.after.reinjected(pod, current, target)
	editsRevision := r.edits.Settings.Has(target) || r.edits.Resources.Has(target) || r.repatched.Has(pod.Key())
	if editsRevision || r.edits.ProxyConfigs && !sameProxy(r.before.reinjected(pod, current, target).Proxy, moved.Proxy) {
		return moved
	}
	if r.previewsVersion() { // every revision gets that version, so the move is not needed to check it
		return r.withNewSettings(pod)
	}
	return pod
}

func (r *restart) previewsVersion() bool {
	return r.before.overrides.IstioVersion != r.after.overrides.IstioVersion
}

// withPreviewedVersion assumes that the preview of an Istio version also upgrades the proxies that no injector adds,
// if they have istiod's version. Otherwise, only an edit of their manifests changes them.
func (r *restart) withPreviewedVersion(pod snapshot.Pod) snapshot.Pod {
	revision := r.after.Serving(&pod)
	if r.previewsVersion() && r.before.imageFor(pod, revision) == pod.Proxy.Image {
		proxy := *pod.Proxy
		proxy.Image = r.after.imageFor(pod, revision)
		pod.Proxy = &proxy
	}
	return pod
}

// withNewSettings handles a pod that stays on its revision.
func (r *restart) withNewSettings(pod snapshot.Pod) snapshot.Pod {
	if !r.edits.AffectsInjection() && !r.repatched.Has(pod.Key()) {
		return pod
	}
	revision := r.after.Serving(&pod)
	was, is := r.before.reinjected(pod, revision, revision), r.after.reinjected(pod, revision, revision)
	if sameProxy(was.Proxy, is.Proxy) && !r.repatched.Has(pod.Key()) {
		return pod
	}
	if pod.Assumed || r.after.HasProxySettings(revision) {
		return is
	}
	return r.reinjected(pod, pod.Labels, revision, revision)
}

// reinjected returns a pod with the proxy that it gets after the change. If the pod stays on a revision whose settings
// are not all in the input, it keeps its own, except for those that the change edits.
// previousLabels decide which ProxyConfigs selected the pod before the change.
func (r *restart) reinjected(pod snapshot.Pod, previousLabels map[string]string, from, to string) snapshot.Pod {
	is := r.after.reinjected(pod, from, to)
	if from != to || r.after.HasProxySettings(to) {
		return is
	}
	previous := pod
	previous.Labels = previousLabels
	proxy := *is.Proxy
	proxy.Env = withEdits(pod.Proxy.Env, r.before.reinjected(previous, from, to).Proxy.Env, is.Proxy.Env)
	is.Proxy = &proxy
	is.Labels = pod.Labels
	return is
}
