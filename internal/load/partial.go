package load

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// skipPartial handles a workload that is only a patch: server-side apply merges it into an object that a controller owns,
// or no kustomization lists it any more. It reports whether the patch cannot affect traffic, and was skipped.
func (out *parsed) skipPartial(obj runtime.Object, ref result.Ref) bool {
	var template *corev1.PodTemplateSpec
	var replicas *int32
	hasSelector := false
	switch w := obj.(type) {
	case *appsv1.Deployment:
		template, replicas, hasSelector = &w.Spec.Template, w.Spec.Replicas, w.Spec.Selector != nil
	case *appsv1.StatefulSet:
		template, replicas, hasSelector = &w.Spec.Template, w.Spec.Replicas, w.Spec.Selector != nil
	case *appsv1.DaemonSet:
		template, hasSelector = &w.Spec.Template, w.Spec.Selector != nil
	case *batchv1.Job:
		template = &w.Spec.Template
	case *batchv1.CronJob:
		template = &w.Spec.JobTemplate.Spec.Template
	default:
		return false
	}
	isComplete := hasSelector || slices.ContainsFunc(template.Spec.Containers, func(c corev1.Container) bool { return c.Image != "" })
	if isComplete || ptr.Deref(replicas, 1) <= 0 || !effect.OnlyInert(template) || replicas == nil && template.Spec.Size() == emptyPodSize {
		return false
	}
	out.elsewhere = append(out.elsewhere, snapshot.Key{Namespace: ref.Namespace})
	out.gaps = append(out.gaps, result.Gap{Kind: result.Assumed, Object: ref,
		Text: "the manifest is assumed to be a patch for a workload that is defined elsewhere. Its fields do not affect traffic"})
	return true
}

var emptyPodSize = new(corev1.PodSpec).Size()
