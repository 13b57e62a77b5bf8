package injector

import (
	"cmp"
	"encoding/json"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

const (
	injectKey   = "sidecar.istio.io/inject"
	revisionKey = "istio.io/rev"
)

// ignoredNamespaces are never injected (Istio pkg/kube/inject/inject.go, IgnoredNamespaces).
var ignoredNamespaces = []string{"kube-system", "kube-public", "kube-node-lease", "local-path-storage"}

// Webhooks decides which revision would inject a pod of one cluster, if the pod were created now.
type Webhooks struct {
	byNamespace map[string][]webhook // those whose namespaceSelector matches
	tags        map[string]string    // the revision of each tag
}

type webhook struct {
	revision string
	pods     labels.Selector
}

// NewWebhooks indexes the injection webhooks of a cluster.
func NewWebhooks(snap *snapshot.Snapshot) *Webhooks {
	w := &Webhooks{byNamespace: map[string][]webhook{}, tags: map[string]string{}}
	for i := range snap.Webhooks {
		config := &snap.Webhooks[i]
		revision := cmp.Or(config.Labels[revisionKey], mesh.DefaultRevision)
		// Pods of the unnamed revision also call it "default", wherever that tag points.
		if tag := config.Labels["istio.io/tag"]; tag != "" && tag != mesh.DefaultRevision {
			w.tags[tag] = revision
		}
		for _, rule := range config.Webhooks {
			w.add(snap.Namespaces, selectorOf(rule.NamespaceSelector), webhook{revision, selectorOf(rule.ObjectSelector)})
		}
	}
	return w
}

func (w *Webhooks) add(namespaces []snapshot.Namespace, selector labels.Selector, hook webhook) {
	for i := range namespaces {
		ns := &namespaces[i]
		selected := selector.Matches(labels.Merge(ns.Labels, labels.Set{corev1.LabelMetadataName: ns.Name}))
		if selected && !ns.Implied && !slices.Contains(ignoredNamespaces, ns.Name) {
			w.byNamespace[ns.Name] = append(w.byNamespace[ns.Name], hook)
		}
	}
}

// selectorOf treats an absent selector as matching everything, as the API server does.
func selectorOf(s *metav1.LabelSelector) labels.Selector {
	selector, err := metav1.LabelSelectorAsSelector(cmp.Or(s, &metav1.LabelSelector{}))
	if err != nil {
		return labels.Nothing()
	}
	return selector
}

// AfterRestart returns the revision that would inject a running pod's replacement, if the pod has no sidecar or that of
// another revision. Otherwise, it returns "".
func (w *Webhooks) AfterRestart(pod *snapshot.Pod) string {
	running := pod.Phase == string(corev1.PodRunning) && !pod.Terminating && pod.Annotations[snapshot.AssumedAnnotation] == ""
	optedOut := cmp.Or(pod.Labels[injectKey], pod.Annotations[injectKey]) == "false" || pod.HostNetwork
	if !running || optedOut || pod.Owner.Kind == "Node" {
		return ""
	}
	var revisions []string
	for _, hook := range w.byNamespace[pod.Namespace] {
		if hook.pods.Matches(labels.Set(pod.Labels)) {
			revisions = append(revisions, hook.revision)
		}
	}
	if len(revisions) == 0 {
		return ""
	}
	if current := w.Current(pod); pod.Proxy != nil && (current == "" || slices.Contains(revisions, current)) {
		return ""
	}
	return revisions[0]
}

// Current returns the revision that injected a pod, or "" if it is unknown.
func (w *Webhooks) Current(pod *snapshot.Pod) string {
	status := struct{ Revision string }{pod.Annotations[revisionKey]}
	if status.Revision == "" {
		_ = json.Unmarshal([]byte(pod.Annotations["sidecar.istio.io/status"]), &status) // a pod that was not injected has none
	}
	return cmp.Or(w.tags[status.Revision], status.Revision)
}
