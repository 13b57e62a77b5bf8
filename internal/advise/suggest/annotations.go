package suggest

import (
	"maps"
	"slices"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	corev1 "k8s.io/api/core/v1"
)

// restoreAnnotations adds the annotations that a snapshot does not store to the updated Sidecars.
// It returns the Sidecars whose annotations are unknown.
func (p *proposer) restoreAnnotations(proposals []Proposal) (unknown []string) {
	written := map[[2]string]map[string]string{}
	for _, obj := range slices.Backward(p.Manifests) { // those of the local cluster come first, and win
		if s, ok := obj.(*networkingv1.Sidecar); ok {
			written[[2]string{s.Namespace, s.Name}] = s.Annotations
		}
	}
	for i := range proposals {
		s := &proposals[i].sidecar
		proposals[i].moved = s.Source.File != "" && p.Destination != nil && !p.Destination.has(s)
		if annotations, ok := written[[2]string{s.Namespace, s.Name}]; ok {
			s.Annotations = maps.Clone(annotations)
			delete(s.Annotations, corev1.LastAppliedConfigAnnotation)
		} else if proposals[i].Update && !p.Destination.has(s) {
			unknown = append(unknown, s.Namespace+"/"+s.Name)
		}
	}
	return unknown
}
