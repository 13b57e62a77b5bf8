package placeholder

import (
	"iter"
	"reflect"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// resource is what a manifest and a row of a snapshot have in common.
type resource struct {
	ref         result.Ref
	annotations map[string]string
	spec        any // a pointer, or nil
}

func resourceOf(ref result.Ref, obj runtime.Object) *resource {
	r := &resource{ref: ref}
	if m, ok := obj.(metav1.Object); ok {
		r.annotations = m.GetAnnotations()
	}
	if spec := reflect.ValueOf(obj).Elem().FieldByName("Spec"); spec.IsValid() {
		r.spec = spec.Addr().Interface()
	}
	return r
}

// resourcesIn yields the rows of a snapshot that have a spec, except placeholders.
func resourcesIn(s *snapshot.Snapshot) iter.Seq[*resource] {
	return func(yield func(*resource) bool) {
		for list, rows := range reflect.ValueOf(s).Elem().Fields() {
			if !list.IsExported() || list.Type.Kind() != reflect.Slice || list.Type.Elem().Kind() != reflect.Struct {
				continue
			}
			metaField, hasMeta := list.Type.Elem().FieldByName("Meta")
			specField, hasSpec := list.Type.Elem().FieldByName("Spec")
			for i := 0; hasMeta && hasSpec && i < rows.Len(); i++ {
				row := rows.Index(i)
				meta, ok := row.FieldByIndex(metaField.Index).Addr().Interface().(*snapshot.Meta)
				if ok && !meta.Placeholder() && !yield(&resource{meta.Ref(), meta.Annotations, row.FieldByIndex(specField.Index).Interface()}) {
					return
				}
			}
		}
	}
}

// eachValue visits a pointer to each value at a path of Go field names. It enters the lists on the way.
func eachValue(v reflect.Value, path string, visit func(any)) {
	switch {
	case v.Kind() == reflect.Pointer:
		eachValue(v.Elem(), path, visit)
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			eachValue(v.Index(i), path, visit)
		}
	case !v.IsValid(): // the field is not set
	case path == "":
		visit(v.Addr().Interface())
	case v.Kind() == reflect.Struct:
		name, rest, _ := strings.Cut(path, ".")
		eachValue(v.FieldByName(name), rest, visit)
	}
}

// indexSpec records the destinations that a resource names, and whether it can block requests.
func (x *index) indexSpec(r *resource) {
	row := kinds[r.ref.Kind]
	for _, f := range row.fields {
		if f.index != nil {
			eachValue(reflect.ValueOf(r.spec), f.path, func(value any) { f.index(x, r, value) })
		}
	}
	if row.policy != nil {
		row.policy(x, r, r.spec)
	}
}

// reader records a part of a resource in an index of type X.
type reader[X any] func(x X, r *resource, part any)

// read adapts a method for a part of type T. It skips other types, because API groups can share the name of a kind.
func read[X, T any](method func(X, *resource, T)) reader[X] {
	return func(x X, r *resource, part any) {
		if typed, ok := part.(T); ok {
			method(x, r, typed)
		}
	}
}
