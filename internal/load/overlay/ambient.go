package overlay

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/model/uninject"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// reenrolled returns new versions of the running pods that move into or out of ambient mode, because of changed Namespace
// labels or the CNI plugin's settings.
//
// The CNI plugin acts on pods without a sidecar immediately. Sidecars come and go when pods restart. That restart
// is assumed, because a migration would otherwise appear to change nothing.
func (l *laying) reenrolled(input *load.Result, overrides snapshot.Overrides) (pods []snapshot.Pod) {
	relabeled := l.relabeledNamespaces()
	configuresCNI := slices.ContainsFunc(l.files.Objects, func(o load.Object) bool { return keyOf(o).Name == snapshot.CNIConfigMap })
	if len(relabeled) == 0 && !configuresCNI {
		return nil
	}
	enrollment, restarts := complete.NewEnrollment(input, overrides), map[string]string{}
	for i := range l.base.Pods {
		old := &l.base.Pods[i]
		labels, changed := relabeled[old.Namespace]
		if !changed && !configuresCNI || l.replaced(&old.Meta) {
			continue
		}
		pod := *old
		pod.Annotations = withoutKeys(pod.Annotations, snapshot.RedirectionAnnotation)
		switch {
		case !changed:
		case runsProxy(old, result.Sidecar) && !complete.Injects(labels.after, old) &&
			(enrollment.Captures(old) || complete.Injects(labels.before, old)):
			l.removeSidecar(&pod)
			restarts[pod.Namespace] = "removes their sidecars"
		case old.Annotations[snapshot.RedirectionAnnotation] == "enabled" && l.addSidecar(&pod, enrollment):
			restarts[pod.Namespace] = "gives them sidecars. Pods that leave ambient mode are outside the mesh until they restart"
		}
		markCaptured(&pod, enrollment)
		if pod.Proxy != old.Proxy || !maps.Equal(pod.Annotations, old.Annotations) {
			pods = append(pods, pod)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(restarts)) {
		l.gaps = append(l.gaps, result.Gap{
			Kind: result.Assumed, Object: result.Ref{Kind: "Namespace", Name: name}, Counted: true,
			Text: "the pods in this namespace are assumed to restart, which " + restarts[name],
		})
	}
	return pods
}

// markCaptured annotates a pod as the CNI plugin does if it is in ambient mode. The pod must own its annotations.
func markCaptured(pod *snapshot.Pod, enrollment *complete.Enrollment) {
	if pod.Proxy == nil && enrollment.Captures(pod) {
		pod.Annotations[snapshot.RedirectionAnnotation] = "enabled"
		if !enrollment.CapturesDNS() && pod.Annotations[snapshot.DNSCaptureAnnotation] == "" {
			pod.Annotations[snapshot.DNSCaptureAnnotation] = "false"
		}
	}
}

// addSidecar injects a pod as a restart would, and reports whether the pod gets a sidecar.
func (l *laying) addSidecar(pod *snapshot.Pod, enrollment *complete.Enrollment) bool {
	restarted := restorePod(pod)
	restarted.Labels, restarted.Annotations = withoutKeys(pod.Labels), withoutKeys(pod.Annotations)
	workload, _ := l.workloadOf(pod)
	if !enrollment.Inject(restarted, cmp.Or(workload.Name, pod.Name)) {
		return false
	}
	pod.Proxy = snapshot.TemplateOf(&corev1.PodTemplateSpec{Spec: restarted.Spec}).Proxy
	pod.Labels, pod.Annotations = restarted.Labels, restarted.Annotations
	return true
}

type labelChange struct{ before, after map[string]string }

// relabeledNamespaces returns the labels of the namespaces that enter or leave ambient mode, or that are in
// ambient mode and change their sidecar injection.
func (l *laying) relabeledNamespaces() map[string]labelChange {
	out := map[string]labelChange{}
	for _, o := range l.files.Objects {
		ns, ok := o.Obj.(*corev1.Namespace)
		if !ok {
			continue
		}
		before := cmp.Or(snapshot.Find(l.base.Namespaces, keyOf(o)), &snapshot.Namespace{}).Labels
		differs := func(key string) bool { return before[key] != ns.Labels[key] }
		if differs(snapshot.DataplaneModeLabel) ||
			snapshot.RequestsAmbient(ns.Labels, nil) && (differs("istio-injection") || differs("istio.io/rev")) {
			out[ns.Name] = labelChange{before, ns.Labels}
		}
	}
	return out
}

func runsProxy(pod *snapshot.Pod, kind string) bool {
	return pod.Proxy != nil && slices.Contains(pod.Proxy.Args, kind)
}

func (l *laying) removeSidecar(pod *snapshot.Pod) {
	key, _ := l.workloadOf(pod)
	uninject.Pod(pod, cmp.Or(l.workload(key), &snapshot.Workload{}).Template)
}

// withoutKeys returns a copy that is never nil.
func withoutKeys(m map[string]string, keys ...string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, m)
	for _, key := range keys {
		delete(out, key)
	}
	return out
}

// replacePods replaces pods of s without modifying the table that s may share with the base.
func replacePods(s *snapshot.Snapshot, pods []snapshot.Pod) {
	if len(pods) > 0 {
		s.Pods = slices.Clone(s.Pods)
	}
	for i := range pods {
		*snapshot.Find(s.Pods, pods[i].Key()) = pods[i]
	}
}
