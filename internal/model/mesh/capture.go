package mesh

import (
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// captureDefaultsOf returns the mesh-wide capture settings that differ from the chart's, by pod annotation. The istiod can be nil.
func captureDefaultsOf(istiod *snapshot.Istiod) map[string]string {
	if istiod == nil {
		return nil
	}
	defaults := map[string]string{}
	for _, setting := range snapshot.CaptureDefaults {
		if value, isSet := istiod.Annotations[setting.OnIstiod()]; isSet {
			defaults[setting.Annotation] = value
		}
	}
	return defaults
}

// CaptureAnnotations returns the pod's annotations with the mesh-wide defaults of those that control traffic capture. It is read-only.
func (p *Proxy) CaptureAnnotations() map[string]string {
	if p.View == nil || len(p.View.CaptureDefaults) == 0 {
		return p.Pod.Annotations
	}
	return labels.Merge(p.View.CaptureDefaults, p.Pod.Annotations)
}
