package overlay

import (
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"slices"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/scheduling"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// workloads decides which pods of the files' workloads stay. Where the template
// is the one of base its pods do, as far as the number of replicas goes; where
// it changed all are predicted anew, with the addresses of those that go.
func (l *laying) workloads() {
	scaled := l.scaling()
	for _, o := range l.files.Objects {
		template, replicas := templateOf(o)
		switch obj := o.Obj.(type) {
		case *batchv1.CronJob:
			l.cronJob(keyOf(o), obj)
		case *corev1.Pod:
			l.applyPod(obj)
		case metav1.Object:
			if template != nil && metav1.GetControllerOfNoCopy(obj) == nil {
				l.applyWorkload(o, template, replicas, scaled)
			}
		}
	}
}

// applyWorkload sets replicas, which is nil for a DaemonSet, to the number of pods that the workload will have.
func (l *laying) applyWorkload(o load.Object, template *corev1.PodTemplateSpec, replicas **int32, scaled scaling) {
	k := keyOf(o)
	before, newPods := l.workload(k), podLabels{k.Namespace, template.Labels}
	if before != nil && before.Template != nil && before.Template.ServiceAccount != "" { // the API server fills in both fields
		template.Spec.ServiceAccountName = cmp.Or(template.Spec.ServiceAccountName, template.Spec.DeprecatedServiceAccount)
	}
	l.templates[k] = snapshot.TemplateOf(template)
	if before == nil {
		l.moved = append(l.moved, newPods)
		return
	}
	// Only an edit between two revisions triggers a pending restart. A difference from the mesh that both have does not.
	isWritten := l.revisions.fields[k] != nil
	keepsTemplate := l.written[k] == l.revisions.headTemplates[k] && !l.revisions.restarted[k]
	l.onlyDrifted[k] = isWritten && (l.written == nil || keepsTemplate)
	have := l.activePods(k)
	want := cmp.Or(len(have), before.Replicas)
	if k.Kind == "DaemonSet" && len(l.base.Nodes) > 0 && (before.Written != snapshot.WrittenIn(template) || len(have) == 0) {
		have, want = l.rescheduleDaemons(k, &template.Spec)
	}
	if replicas != nil {
		l.open[k] = *replicas == nil
		want = scaled.podCount(scaleTargetOf(o), *replicas, want)
		*replicas = new(int32(want))
	}
	switch {
	case l.restarts(before, template, have), changesServiceName(o, have):
		l.left[k] = have
		l.retirePods(k, have)
		l.moved = append(l.moved, newPods)
	case want == before.Replicas && l.keepsPodCount(k, have):
		l.stay[k] = math.MaxInt
		return
	case want > len(have):
		l.left[k], l.stay[k] = have, len(have)
		l.moved = append(l.moved, newPods)
	default:
		l.stay[k] = want
		for _, p := range have[want:] {
			l.dropPod(p)
		}
		return
	}
	for _, p := range l.podsOf(k) { // completion would take them for replicas
		if p.Terminating || hasEnded(p) {
			l.dropPod(p)
		}
	}
}

// restarts reports whether a workload's pods are replaced by pods that differ for the mesh.
func (l *laying) restarts(before *snapshot.Workload, template *corev1.PodTemplateSpec, pods []*snapshot.Pod) bool {
	k, digest := before.Key(), snapshot.WrittenIn(template)
	if l.onlyScaled[k] {
		return false
	}
	if !sameTemplate(before.Template, l.templates[k]) {
		return true
	}
	requestsRestart := !l.onlyDrifted[k] && l.requestsRestart(before, template)
	differsFromMesh := before.Written != 0 && before.Written != digest || requestsRestart
	if differsFromMesh && !l.onlyDrifted[k] && slices.ContainsFunc(pods, l.injector().isOutdated) {
		return true
	}
	isEdited := cmp.Or(l.written[k], before.Written) != digest || requestsRestart
	return isEdited && (l.injectsAnew(k.Namespace) || l.evicts(before, pods, &template.Spec))
}

// requestsRestart reports whether a manifest changes the restartedAt annotation. A manifest that never had it keeps the cluster's value.
func (l *laying) requestsRestart(before *snapshot.Workload, template *corev1.PodTemplateSpec) bool {
	if before.Restarted != 0 && template.Annotations[snapshot.RestartedAtAnnotation] != "" {
		return before.Restarted != snapshot.RestartedIn(template)
	}
	return l.revisions.restarted[before.Key()]
}

// changesServiceName reports whether a StatefulSet gives its pods another domain. Only the pods show the earlier one.
func changesServiceName(o load.Object, pods []*snapshot.Pod) bool {
	set, isStatefulSet := o.Obj.(*appsv1.StatefulSet)
	return isStatefulSet && slices.ContainsFunc(pods, func(p *snapshot.Pod) bool {
		return p.Subdomain != "" && p.Subdomain != set.Spec.ServiceName && p.Subdomain != set.Spec.Template.Spec.Subdomain
	})
}

// keepsPodCount reports whether an unchanged workload keeps pods that do not match its replica count, as a finished Job or a rollout
// in progress does. If two revisions are compared, a workload without pods gets some in both, so that its requests are checked.
func (l *laying) keepsPodCount(k snapshot.Key, pods []*snapshot.Pod) bool {
	if k.Kind == "DaemonSet" {
		return len(pods) == l.workload(k).Replicas && len(l.base.Nodes) > 0 && !l.changesKind("Node")
	}
	staysFinished := k.Kind == "Job" && !l.revisions.edited[k]
	return l.running() && (len(pods) > 0 || l.revisions.head == nil || staysFinished)
}

// evicts reports whether a new template excludes a node on which one of the pods runs, or might run.
func (l *laying) evicts(before *snapshot.Workload, pods []*snapshot.Pod, spec *corev1.PodSpec) bool {
	var nodes []string
	for _, p := range pods {
		nodes = append(nodes, p.Node)
	}
	if before.Placement != nil && slices.Contains(nodes, "") {
		nodes = scheduling.DaemonNodes(before.Placement, l.base.Nodes, nil)
	}
	allowed := scheduling.DaemonNodes(spec, l.base.Nodes, nodes)
	return slices.ContainsFunc(nodes, func(node string) bool { return node != "" && !slices.Contains(allowed, node) })
}

func (l *laying) occupiedNodes(namespace, name string) (nodes []string) {
	for _, p := range l.podsOf(snapshot.Key{Kind: "DaemonSet", Namespace: namespace, Name: name}) {
		nodes = append(nodes, p.Node)
	}
	return nodes
}

// rescheduleDaemons removes a DaemonSet's pods from the nodes that it no longer selects.
func (l *laying) rescheduleDaemons(k snapshot.Key, spec *corev1.PodSpec) (kept []*snapshot.Pod, want int) {
	nodes := scheduling.DaemonNodes(spec, l.base.Nodes, l.occupiedNodes(k.Namespace, k.Name))
	for _, p := range l.activePods(k) {
		if p.Node == "" || slices.Contains(nodes, p.Node) {
			kept = append(kept, p)
		} else {
			l.dropPod(p)
		}
	}
	return kept, max(len(nodes), len(kept))
}

// cronJob replaces the pod that was synthesized for a CronJob. A cluster keeps its real pods; see RunCronJobs.
func (l *laying) cronJob(k snapshot.Key, job *batchv1.CronJob) {
	before, pods := l.workload(k), l.podsOf(k)
	if before != nil && (len(pods) != 1 || !pods[0].Assumed) {
		l.stay[k] = 1
		return
	}
	for _, p := range pods {
		if l.dropPod(p); len(p.IPs) > 0 {
			l.assigned.Pod(k.Kind, k.Namespace, k.Name, 0, p.IPs[0])
		}
	}
	l.moved = append(l.moved, podLabels{k.Namespace, job.Spec.JobTemplate.Spec.Template.Labels})
}

// Written is Options.Before for the files that a change begins with.
func Written(files *load.Result) map[snapshot.Key]int64 {
	out := map[snapshot.Key]int64{}
	for _, o := range files.Objects {
		if template, _ := templateOf(o); template != nil {
			out[keyOf(o)] = snapshot.WrittenIn(template)
		}
	}
	return out
}

// templateOf is the template of a workload that runs pods, and the field for
// their number; nil for other objects, and for a DaemonSet's number.
func templateOf(o load.Object) (*corev1.PodTemplateSpec, **int32) {
	switch w := o.Obj.(type) {
	case *appsv1.Deployment:
		return &w.Spec.Template, &w.Spec.Replicas
	case *appsv1.StatefulSet:
		return &w.Spec.Template, &w.Spec.Replicas
	case *appsv1.ReplicaSet:
		return &w.Spec.Template, &w.Spec.Replicas
	case *appsv1.DaemonSet:
		return &w.Spec.Template, nil
	case *batchv1.Job:
		return &w.Spec.Template, &w.Spec.Parallelism
	}
	return nil, nil
}

func sameTemplate(a, b *snapshot.Pod) bool {
	if a == nil || b == nil {
		return a == b
	}
	x, _ := json.Marshal(a) // plain values: cannot fail
	y, _ := json.Marshal(b)
	return string(x) == string(y) && sameLimits(a, b)
}

func sameLimits(a, b *snapshot.Pod) bool {
	return a.ProxyLimits == nil || b.ProxyLimits == nil || *a.ProxyLimits == *b.ProxyLimits
}

// injectsAnew tells whether the files may change how new pods of a namespace are injected: by
// its labels, or by the webhooks.
func (l *laying) injectsAnew(namespace string) bool {
	return slices.ContainsFunc(l.files.Objects, func(o load.Object) bool {
		ns, is := o.Obj.(*corev1.Namespace)
		if !is || ns.Name != namespace {
			_, webhooks := o.Obj.(*admissionv1.MutatingWebhookConfiguration)
			return webhooks
		}
		before := snapshot.Find(l.base.Namespaces, keyOf(o))
		return before == nil || !maps.Equal(before.Labels, withKeysOf(ns.Labels, before.Labels, corev1.LabelMetadataName))
	})
}

func sameInjection(a, b *snapshot.Pod) bool {
	same := maps.Equal(a.Annotations, b.Annotations) && sameProxy(a.Proxy, b.Proxy) && a.HostNetwork == b.HostNetwork && sameLimits(a, b)
	return same && injection.Choice(a.Labels, nil) == injection.Choice(b.Labels, nil)
}

func sameProxy(a, b *snapshot.ProxyContainer) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Image == b.Image && a.Native == b.Native && slices.Equal(a.Args, b.Args) && slices.Equal(a.Env, b.Env)
}
