package migration

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Workloads move by labels of their pod templates, so that one edit restarts them in ambient mode, whatever their namespace says.
// The namespace's labels change last. They change earlier only for pods whose template the plan cannot edit.
const (
	injectionLabel = injection.Label
	revisionLabel  = "istio.io/rev"
	podInjectLabel = injection.PodKey
)

// In these maps of wanted labels, the empty value removes a label.
var ambientNamespace = map[string]string{snapshot.DataplaneModeLabel: "ambient", injectionLabel: "", revisionLabel: ""}

var ambientPod = map[string]string{snapshot.DataplaneModeLabel: "ambient", podInjectLabel: "false", revisionLabel: ""}

// enrollsNamespace is false for a namespace in which single pods opt in to the mesh. They then opt in to ambient mode too.
func (s *survey) enrollsNamespace(name string) bool {
	own := s.namespace(name).Labels
	return injection.Requested(own) || snapshot.RequestsAmbient(own, nil)
}

// lacksManifest reports whether the labels of a namespace are assumed.
func (s *survey) lacksManifest(namespace string) bool {
	return s.namespace(namespace).Annotations[snapshot.AssumedAnnotation] != ""
}

// assumesSidecars reports whether the plan moves workloads that have sidecars only by the assumed labels of their namespace.
func (d *draft) assumesSidecars(namespace string) bool {
	return d.lacksManifest(namespace) && d.enrollsNamespace(namespace) && slices.ContainsFunc(d.inNamespace[namespace], d.moves)
}

// isAssumedAmbient reports a workload that is in ambient mode only by the assumed labels of its namespace.
func (s *survey) isAssumedAmbient(w *workload) bool {
	isAmbientByNamespace := w.role == ambient && !snapshot.RequestsAmbient(nil, w.spec().Labels)
	return isAmbientByNamespace && w.pod.Assumed && s.lacksManifest(w.Namespace)
}

// revisionOf returns the revision or tag that serves a namespace, or "" for the default.
func (s *survey) revisionOf(namespace string, view *mesh.View) string {
	switch own := s.namespace(namespace).Labels; {
	case own[injectionLabel] == "enabled":
		return ""
	case own[revisionLabel] != "" || view.Revision == mesh.DefaultRevision:
		return own[revisionLabel]
	}
	return view.Revision
}

// holdingLabels returns the pod labels that keep a workload as it is when its namespace moves.
func (s *survey) holdingLabels(w *workload) map[string]string {
	namespace := s.namespace(w.Namespace).Labels
	switch spec := w.spec(); {
	case !s.enrollsNamespace(w.Namespace), w.role == ambient, spec.HostNetwork, w.pod.Placeholder():
		return nil
	case w.role == outsideMesh && snapshot.RequestsAmbient(namespace, spec.Labels): // it belongs in the mesh
		return nil
	case w.role != outsideMesh && complete.Injects(nil, spec), spec.Labels["gateway.istio.io/managed"] != "":
		return nil
	case w.role == outsideMesh, w.role == gateway && !complete.Injects(namespace, spec):
		return map[string]string{snapshot.DataplaneModeLabel: "none"} // istio-cni ignores an opt-out from injection
	}
	if revision := s.revisionOf(w.Namespace, w.proxy.View); revision != "" {
		return map[string]string{revisionLabel: revision}
	}
	return map[string]string{podInjectLabel: "true"}
}

// overridesProxy reports a template whose istio-proxy container only customizes the injected one. A complete sidecar has arguments.
func (w *workload) overridesProxy() bool {
	if w.template == nil || w.template.Proxy == nil {
		return false
	}
	proxy := w.template.Proxy
	return proxy.Image == "auto" || !slices.Contains(proxy.Args, result.Sidecar) && w.template.Annotations["sidecar.istio.io/status"] == ""
}

// movesByLabel is false for a workload that moves when its namespace changes and its pods are re-created.
func (w *workload) movesByLabel() bool {
	needsEdit := w.maintainer == "" || w.requestsSidecar()
	return w.overridesProxy() || w.isPatchable() && needsEdit && w.Kind != "Job" && w.Kind != "Pod"
}

// hasAmbientLabels reports whether an earlier step moved a workload.
func (w *workload) hasAmbientLabels() bool {
	own := w.spec().Labels
	return own[snapshot.DataplaneModeLabel] == "ambient" && injection.OptsOut(own, w.spec().Annotations)
}

// ambientLabels returns the pod labels that move a workload to ambient mode.
func (s *survey) ambientLabels(w *workload) map[string]string {
	if w.movesByLabel() {
		return ambientPod
	}
	wanted := map[string]string{podInjectLabel: "", revisionLabel: ""}
	if !s.enrollsNamespace(w.Namespace) || w.spec().Labels[snapshot.DataplaneModeLabel] == "none" {
		wanted[snapshot.DataplaneModeLabel] = "ambient"
	}
	return wanted
}

func withLabels(current, wanted map[string]string) map[string]string {
	merged := labels.Merge(current, wanted)
	for key, value := range wanted {
		if value == "" {
			delete(merged, key)
		}
	}
	return merged
}

// finalEnrollment returns the decisions of the injector and istio-cni after all namespaces have moved.
func (s *survey) finalEnrollment() *complete.Enrollment {
	state := withAmbientSettings(s.snap)
	installation := overlay.ControlPlane(state)
	for _, name := range s.candidates {
		meta := metav1.ObjectMeta{Name: name, Labels: s.namespace(name).Labels}
		if s.enrollsNamespace(name) {
			meta.Labels = withLabels(meta.Labels, ambientNamespace)
		}
		installation.Objects = append(installation.Objects, load.Object{Obj: &corev1.Namespace{ObjectMeta: meta}})
	}
	return complete.NewEnrollment(installation, state.Overrides)
}

// checkInjection reports a workload that the labels would not move.
func (s *survey) checkInjection(w *workload, final *complete.Enrollment) {
	pod := *w.spec()
	pod.Labels = withLabels(pod.Labels, s.ambientLabels(w))
	restarted := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: w.Namespace, Labels: maps.Clone(pod.Labels)}}
	switch {
	case w.template != nil && w.template.Proxy != nil && !w.overridesProxy():
		s.addObstacle(w.Namespace, Blocked, w.ref, "The pod template contains a complete sidecar, as from istioctl kube-inject.",
			"Deploy the template without the sidecar, and let the injector add it.")
	case final.Inject(restarted, w.Name):
		s.addObstacle(w.Namespace, Blocked, s.namespace(w.Namespace).Ref(), "The injector adds sidecars even without an injection label.",
			"Label the namespaces, and turn off sidecarInjectorWebhook.enableNamespacesByDefault.")
	case !final.Captures(&pod):
		s.addObstacle(w.Namespace, Blocked, s.namespace(w.Namespace).Ref(), "istio-cni would not add "+w.String()+" to ambient mode.",
			"Change its excludeNamespaces or enablementSelectors.")
	}
	for _, key := range filter(w.selectedLabels, func(key string) bool { return pod.Labels[key] != w.spec().Labels[key] }) {
		s.addObstacle(w.Namespace, Blocked, w.ref, "The selector has the label "+key+", which must change. A selector is immutable.",
			"Replace the workload with one whose selector lacks that label.")
	}
	for _, svc := range w.services {
		if svc.Selector[podInjectLabel] != "" || svc.Selector[revisionLabel] != "" {
			s.addObstacle(w.Namespace, Blocked, svc.Ref, "The selector has an injection label, which the migration removes from the pods.",
				"Remove that label from the selectors of the Service and its workloads.")
		}
	}
}
