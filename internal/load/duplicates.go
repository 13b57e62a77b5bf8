package load

import (
	"fmt"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// identity is what the API server keeps one object of.
type identity struct {
	groupKind
	namespace, name string
}

// dropDuplicates keeps the last of the objects that are given more than once,
// as applying the input in its order would, and says where both are.
func (r *Result) dropDuplicates() {
	last := make(map[identity]int, len(r.Objects))
	ids := make([]identity, len(r.Objects))
	for i, o := range r.Objects {
		m, ok := o.Obj.(metav1.Object)
		if !ok {
			continue
		}
		ids[i] = identity{o.Obj.GetObjectKind().GroupVersionKind().GroupKind(), m.GetNamespace(), m.GetName()}
		last[ids[i]] = i
	}
	if len(last) == len(r.Objects) {
		return
	}
	compatible := map[int]bool{}
	for i, o := range slices.Backward(r.Objects) {
		if earlier, ok := o.Obj.(*corev1.Namespace); ok && last[ids[i]] != i {
			compatible[i] = mergeNamespace(earlier, r.Objects[last[ids[i]]].Obj.(*corev1.Namespace))
		}
	}
	kept := r.Objects[:0]
	for i, o := range r.Objects {
		by, ok := last[ids[i]]
		if !ok || by == i {
			kept = append(kept, o)
			continue
		}
		again := r.Objects[by].Source
		includedTwice := again == o.Source && reflect.DeepEqual(o.Obj, r.Objects[by].Obj)
		if includedTwice || compatible[i] || isCaller(ids[i].groupKind) {
			continue
		}
		r.Repeated++
		r.Replaced = append(r.Replaced, o)
		r.Diagnostics = append(r.Diagnostics, result.Diagnostic{
			Source: o.Source,
			Object: result.Ref{Kind: ids[i].Kind, Namespace: ids[i].namespace, Name: ids[i].name, Source: o.Source},
			Text:   fmt.Sprintf("the resource is defined again at %s; the last definition is used", again),
			Kept:   true,
		})
	}
	clear(r.Objects[len(kept):])
	r.Objects = kept
}

// mergeNamespace adds the labels and annotations that only the earlier definition has, because several components
// often declare the namespace that they share. It reports whether the two definitions agree on the other keys.
func mergeNamespace(earlier, last *corev1.Namespace) bool {
	agree := !labels.Conflicts(earlier.Labels, last.Labels) && !labels.Conflicts(earlier.Annotations, last.Annotations)
	last.Labels, last.Annotations = labels.Merge(earlier.Labels, last.Labels), labels.Merge(earlier.Annotations, last.Annotations)
	return agree
}
