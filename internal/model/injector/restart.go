package injector

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/model/revisions"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Webhooks decides which revision would inject a pod of one cluster, if the pod were created now.
type Webhooks struct{ *revisions.Index }

// NewWebhooks indexes the injection webhooks of a cluster.
func NewWebhooks(snap *snapshot.Snapshot) *Webhooks { return &Webhooks{revisions.New(snap, "")} }

// AfterRestart returns the revision that would inject a running pod's replacement, if the pod has no sidecar or that of
// another revision. Otherwise, it returns "".
func (w *Webhooks) AfterRestart(pod *snapshot.Pod) string {
	running := pod.Phase == string(corev1.PodRunning) && !pod.Terminating && pod.Annotations[snapshot.AssumedAnnotation] == ""
	if !running || revisions.OptsOut(pod) || pod.Owner.Kind == "Node" {
		return ""
	}
	matching := w.Matching(pod)
	if len(matching) == 0 {
		return ""
	}
	if current := w.Current(pod); pod.Proxy != nil && (current == "" || slices.Contains(matching, current)) {
		return ""
	}
	return matching[0]
}
