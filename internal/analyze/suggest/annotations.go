package suggest

import (
	"maps"
	"slices"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	corev1 "k8s.io/api/core/v1"
)

// restoreAnnotations adds the annotations that a snapshot does not store to the updated Sidecars.
func (p *proposer) restoreAnnotations() {
	written := map[[2]string]map[string]string{}
	for _, obj := range slices.Backward(p.Manifests) { // those of the local cluster come first, and win
		if s, ok := obj.(*networkingv1.Sidecar); ok {
			written[[2]string{s.Namespace, s.Name}] = s.Annotations
		}
	}
	var unknown []string
	for i := range p.report.Proposals {
		s := &p.report.Proposals[i].sidecar
		p.report.Proposals[i].moved = s.Source.File != "" && p.Destination != nil && !p.Destination.has(s)
		if annotations, ok := written[[2]string{s.Namespace, s.Name}]; ok {
			s.Annotations = maps.Clone(annotations)
			delete(s.Annotations, corev1.LastAppliedConfigAnnotation)
		} else if p.report.Proposals[i].Update && !p.Destination.has(s) {
			unknown = append(unknown, s.Namespace+"/"+s.Name)
		}
	}
	if len(unknown) > 0 {
		p.warnf("The generated manifest keeps only the Istio annotations of Sidecar %s. "+
			"Copy any other annotations into it before you apply the update.", examples(unknown))
	}
}
