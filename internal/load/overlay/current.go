package overlay

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// isCurrent reports whether the mesh already has a generated Service or workload. A controller's real output has more details
// than the synthesized one, so only the fields that affect traffic are compared.
func (l *laying) isCurrent(generated load.Object) bool {
	key := keyOf(generated)
	if before := l.find(key); before == nil || isSynthesized(before) {
		return false
	}
	if template, _ := templateOf(generated); template != nil {
		return l.runsTemplate(l.workload(key), template)
	}
	service := &(&load.Result{Objects: []load.Object{generated}}).Snapshot().Services[0]
	live, spec := snapshot.Find(l.base.Services, key), service.Spec.DeepCopy()
	inheritService(spec, live.Spec)
	return spec.Type == live.Spec.Type && spec.ClusterIP == live.Spec.ClusterIP && sameBackends(spec, live.Spec) &&
		contains(live.Annotations, withoutKeys(service.Annotations, snapshot.AssumedAnnotation)) && contains(live.Labels, service.Labels)
}

// runsTemplate compares with a workload's pods if necessary, because a mesh omits the templates that a controller owns.
func (l *laying) runsTemplate(w *snapshot.Workload, template *corev1.PodTemplateSpec) bool {
	own := func(m map[string]string) map[string]string {
		return withoutKeys(m, rolloutHash, appsv1.DefaultDeploymentUniqueLabelKey, snapshot.DataplaneModeLabel, "topology.istio.io/network")
	}
	pods := l.activePods(w.Key())
	if w.Template != nil {
		pods = []*snapshot.Pod{w.Template}
	}
	return maps.Equal(own(w.PodLabels), own(template.Labels)) && (len(pods) == 0 || anyCreatedFrom(pods, template))
}

// anyCreatedFrom reports whether one of the pods has what a template specifies.
func anyCreatedFrom(pods []*snapshot.Pod, template *corev1.PodTemplateSpec) bool {
	want := snapshot.TemplateOf(template)
	return slices.ContainsFunc(pods, func(pod *snapshot.Pod) bool {
		return contains(pod.Labels, withoutKeys(want.Labels, rolloutHash)) && hasSpec(pod, want)
	})
}

// hasSpec compares a pod with a template, ignoring the labels and what injection adds.
func hasSpec(pod, template *snapshot.Pod) bool {
	ports := func(p *snapshot.Pod) []snapshot.ContainerPort {
		isProxy := func(port snapshot.ContainerPort) bool { return port.Container == snapshot.ProxyContainerName }
		return slices.DeleteFunc(slices.Clone(p.Ports), isProxy)
	}
	return cmp.Or(pod.ServiceAccount, "default") == cmp.Or(template.ServiceAccount, "default") &&
		pod.HostNetwork == template.HostNetwork && slices.Equal(ports(pod), ports(template)) &&
		maps.Equal(userAnnotations(pod), userAnnotations(template))
}

// userAnnotations omits what the injector and the CNI plugin add (Istio's injection-template.yaml).
func userAnnotations(pod *snapshot.Pod) map[string]string {
	const traffic = "traffic.sidecar.istio.io/"
	m := withoutKeys(pod.Annotations, "istio.io/rev", "sidecar.istio.io/status", "proxy.istio.io/overrides",
		snapshot.RedirectionAnnotation, snapshot.SidecarCNIAnnotation, snapshot.AssumedAnnotation)
	m[traffic+"excludeInboundPorts"] = strings.TrimSuffix(strings.TrimSuffix(m[traffic+"excludeInboundPorts"], "15020"), ",")
	return labels.Merge(map[string]string{
		"sidecar.istio.io/interceptionMode": "REDIRECT", traffic + "includeInboundPorts": "*", traffic + "includeOutboundIPRanges": "*",
	}, m)
}

func contains(m, entries map[string]string) bool {
	return len(entries) == 0 || snapshot.Selects(entries, m)
}
