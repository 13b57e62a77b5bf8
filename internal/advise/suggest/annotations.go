package suggest

import (
	"maps"
	"slices"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// restoreAnnotations adds the annotations that a snapshot does not store to the updated Sidecars.
// It returns the Sidecars whose annotations are unknown.
func (p *proposer) restoreAnnotations(proposals []Proposal) (unknown []string) {
	existing := p.existingSidecars()
	for i := range proposals {
		s := &proposals[i].sidecar
		hasManifest := s.Source.File != "" && !existing.isExported(s, p.snap.Running())
		proposals[i].moved = hasManifest && p.Destination != nil && !p.Destination.has(s)
		if annotations, ok := existing.annotationsOf(s); ok {
			s.Annotations = withOrigins(annotations, proposals[i].origins)
		} else if proposals[i].Update && !p.Destination.has(s) {
			unknown = append(unknown, s.Namespace+"/"+s.Name)
		}
	}
	return unknown
}

// existingSidecars has the complete metadata of Sidecars, by namespace and name.
type existingSidecars map[[2]string]metav1.Object

func (o *Options) existingSidecars() existingSidecars {
	existing := existingSidecars{}
	for _, m := range o.LiveSidecars {
		existing[[2]string{m.GetNamespace(), m.GetName()}] = m
	}
	for _, obj := range slices.Backward(o.Manifests) { // those of the local cluster come first, and win
		if m, ok := obj.(*networkingv1.Sidecar); ok {
			existing[[2]string{m.Namespace, m.Name}] = m
		}
	}
	return existing
}

// isAuthored reports a Sidecar whose manifest is in the input. The output of kubectl get does not count.
func (e existingSidecars) isAuthored(s *sidecar) bool {
	m, isKnown := e[[2]string{s.Namespace, s.Name}]
	return isKnown && m.GetUID() == "" && s.Source.File != ""
}

// isExported reports a Sidecar from the output of kubectl get, or from a snapshot of a running mesh.
func (e existingSidecars) isExported(s *sidecar, isRunning bool) bool {
	if m, isKnown := e[[2]string{s.Namespace, s.Name}]; isKnown {
		return m.GetUID() != ""
	}
	return isRunning
}

// annotationsOf returns a copy of a Sidecar's annotations, without kubectl's record of the last apply.
func (e existingSidecars) annotationsOf(s *sidecar) (annotations map[string]string, isKnown bool) {
	m, isKnown := e[[2]string{s.Namespace, s.Name}]
	if !isKnown {
		return nil, false
	}
	annotations = maps.Clone(m.GetAnnotations())
	delete(annotations, corev1.LastAppliedConfigAnnotation)
	return annotations, true
}
