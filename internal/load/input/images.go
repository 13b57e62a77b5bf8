package input

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Images returns the container images of the workloads in the manifests, by "namespace/name".
// It returns nil unless Sides.Read has read this side from manifests.
func (m *Mesh) Images() map[string][]string { return m.images }

func (r *reading) images() map[string][]string {
	if r == nil || !r.manifests() || len(r.files.Objects) == 0 {
		return nil
	}
	images := map[string][]string{}
	for _, o := range r.files.Objects {
		template := effect.PodTemplate(o.Obj)
		workload, hasMetadata := o.Obj.(metav1.Object)
		if template == nil || !hasMetadata || metav1.GetControllerOfNoCopy(workload) != nil {
			continue
		}
		name := workload.GetNamespace() + "/" + workload.GetName()
		for _, container := range slices.Concat(template.Spec.Containers, template.Spec.InitContainers) {
			if container.Name != "istio-proxy" && container.Image != "" {
				images[name] = append(images[name], container.Image)
			}
		}
	}
	return images
}
