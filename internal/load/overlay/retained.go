package overlay

import (
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/revisions"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// WithRetainedRevisions returns the head with the istiod revisions that its manifests omit, but that applying them does not delete.
// That is so for the earlier revisions of istioctl, the Sail Operator and a cloud provider's add-on.
func WithRetainedRevisions(base, head *snapshot.Snapshot) *snapshot.Snapshot {
	istiods := revisions.Retained(base, head)
	if len(istiods) == 0 {
		return head
	}
	taken := map[snapshot.Key]bool{}
	var retained []string
	for _, istiod := range istiods {
		retained = append(retained, mesh.RevisionOf(istiod))
		for _, key := range installedWith(base, istiod) {
			taken[key] = !head.Has(key)
		}
	}
	out := head.With(func(m *snapshot.Meta) bool { return taken[m.Key()] }, base)
	out.Istiods = slices.Clone(out.Istiods)
	for _, istiod := range istiods {
		row := snapshot.Find(out.Istiods, istiod.Key())
		row.Annotations = labels.Merge(row.Annotations, labels.Set{snapshot.RetainedAnnotation: "true"})
	}
	var pods []snapshot.Pod
	injector := newInjector(out, "")
	for _, pod := range out.Pods { // they were synthesized with the settings of another revision
		revision := pod.Annotations[revisions.Key]
		if pod.Assumed && pod.Proxy != nil && slices.Contains(retained, revision) {
			pods = append(pods, injector.reinjected(pod, revision, revision))
		}
	}
	replacePods(out, pods)
	return out
}

// installedWith returns an istiod, and the resources that its installer creates for it. It omits a ConfigMap that the user wrote.
func installedWith(s *snapshot.Snapshot, istiod *snapshot.Istiod) (keys []snapshot.Key) {
	for _, kind := range []string{"Deployment", "Service", "NetworkPolicy", "HorizontalPodAutoscaler", "PodDisruptionBudget"} {
		keys = append(keys, keyNear(&istiod.Meta, snapshot.OwnerRef{Kind: kind, Name: istiod.Name}))
	}
	for i := range s.ConfigMaps {
		config := &s.ConfigMaps[i]
		isDerived := config.Name == revisions.MeshConfigMap(mesh.RevisionOf(istiod)) && config.Source == istiod.Source
		isAssumed := config.Name == istiod.SharedMeshConfig() && config.Annotations[snapshot.AssumedAnnotation] != ""
		if config.Namespace == istiod.Namespace && (isDerived || isAssumed) {
			keys = append(keys, config.Key())
		}
	}
	l := &laying{base: s}
	for _, pod := range l.podsOf(istiod.Key()) {
		keys = append(keys, pod.Key(), keyNear(&pod.Meta, pod.Owner))
	}
	for i := range s.Slices {
		if slice := &s.Slices[i]; slice.Namespace == istiod.Namespace && slice.Service == istiod.Name {
			keys = append(keys, slice.Key())
		}
	}
	return keys
}
