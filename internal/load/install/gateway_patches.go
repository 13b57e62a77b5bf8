package install

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
)

// takeGatewayPatches sets aside each Deployment whose only container is a proxy without an image.
// The API server accepts it only as a patch of an existing Deployment, which it must not replace in the model.
func takeGatewayPatches(r *load.Result) {
	r.Objects = slices.DeleteFunc(r.Objects, func(o load.Object) bool {
		d, isDeployment := o.Obj.(*appsv1.Deployment)
		if !isDeployment || !isProxyPatch(&d.Spec.Template) {
			return false
		}
		note := result.Gap{Kind: result.Assumed, Object: refOf(o),
			Text: "This Deployment has no image, so it can only patch an existing one. Its settings are not analyzed."}
		r.GatewayPatches = append(r.GatewayPatches, o)
		r.Gaps = append(r.Gaps, note)
		if settings := trafficSettings(d); settings != "" { // diff reports an edit of an unrendered release
			r.Releases = append(r.Releases, release.Release{
				Object: note.Object, Name: d.Name, ControlPlane: true, Gap: note, Digest: fmt.Sprintf("%x", sha256.Sum256([]byte(settings))),
			})
		}
		return true
	})
}

func isProxyPatch(pod *corev1.PodTemplateSpec) bool {
	if len(pod.Spec.Containers) != 1 || pod.Annotations["inject.istio.io/templates"] != "" {
		return false
	}
	proxy := &pod.Spec.Containers[0]
	return proxy.Name == "istio-proxy" && proxy.Image == "" && len(proxy.Args) == 0
}

// trafficSettings returns the part of a patch that might affect requests, or "" if it only selects and sizes the pods.
func trafficSettings(d *appsv1.Deployment) string {
	pod := d.Spec.Template.DeepCopy()
	for key := range cmp.Or(d.Spec.Selector, &metav1.LabelSelector{}).MatchLabels {
		delete(pod.Labels, key)
	}
	pod.Spec.Containers[0].Resources = corev1.ResourceRequirements{}
	isStopped := d.Spec.Replicas != nil && *d.Spec.Replicas == 0
	bare := &corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "istio-proxy"}}}}
	if !isStopped && equality.Semantic.DeepEqual(pod, bare) {
		return ""
	}
	return fmt.Sprint(isStopped, pod)
}
