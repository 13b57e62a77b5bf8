package diff

import (
	"maps"
	"reflect"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/edge"
)

// differsOnlyInUnsavedFields reports whether two versions of an object are equal in everything that an earlier saved report contains.
func (c *comparer) differsOnlyInUnsavedFields(was, is *result.Object) bool {
	if c.base.predatesEdgeAnnotations() == c.head.predatesEdgeAnnotations() {
		return false
	}
	before, removedBefore := withoutEdgeAnnotations(was)
	after, removedAfter := withoutEdgeAnnotations(is)
	return removedBefore != removedAfter && reflect.DeepEqual(before, after)
}

// predatesEdgeAnnotations recognizes a report without the annotations of load balancers and ingress controllers.
// Reports have no format number, but the release that added the annotations also began to count the services of each scope.
func (s *side) predatesEdgeAnnotations() bool {
	for i := range s.Scopes {
		if s.Scopes[i].Services > 0 {
			return false
		}
	}
	return len(s.Scopes) > 0 && len(s.Services) > 0
}

func withoutEdgeAnnotations(o *result.Object) (content map[string]any, removed bool) {
	content = decoded(o.Content)
	annotations, _ := content["Annotations"].(map[string]any)
	total := len(annotations)
	maps.DeleteFunc(annotations, func(key string, _ any) bool {
		return edge.Reads(key) || key == networkingv1.AnnotationIsDefaultIngressClass
	})
	if len(annotations) == 0 {
		delete(content, "Annotations")
	}
	return content, len(annotations) < total
}
