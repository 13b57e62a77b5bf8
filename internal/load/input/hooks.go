package input

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Hooks returns the Jobs and Pods that Helm or Argo CD runs as hooks. Only the head of a comparison of manifests has them.
func (m *Mesh) Hooks() []snapshot.Key { return m.hooks }

func (r *reading) hooks() (keys []snapshot.Key) {
	if r == nil || r.files == nil {
		return nil
	}
	for _, o := range r.files.Objects {
		kind := o.Obj.GetObjectKind().GroupVersionKind().Kind
		if m, ok := o.Obj.(metav1.Object); ok && (kind == "Job" || kind == "Pod") && snapshot.IsHook(m.GetAnnotations()) {
			keys = append(keys, snapshot.Key{Kind: kind, Namespace: m.GetNamespace(), Name: m.GetName()})
		}
	}
	return keys
}
