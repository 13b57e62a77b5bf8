package load

import (
	"reflect"
	"slices"
	"strings"
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"
	securityapi "istio.io/api/security/v1beta1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// fieldHomes maps the name of a field to the paths of the objects that have it, such as spec.rules[].
type fieldHomes map[string][]string

// policyFields has the kinds that allow more if a field is dropped.
var policyFields = sync.OnceValue(func() map[string]fieldHomes {
	kinds := map[string]fieldHomes{"NetworkPolicy": {}}
	kinds["NetworkPolicy"].addStruct(reflect.TypeFor[networkingv1.NetworkPolicySpec](), "spec")
	for _, policy := range []protoreflect.ProtoMessage{
		&securityapi.AuthorizationPolicy{}, &securityapi.PeerAuthentication{}, &securityapi.RequestAuthentication{},
	} {
		spec, homes := policy.ProtoReflect().Descriptor(), fieldHomes{}
		homes.addMessage(spec, "spec")
		kinds[string(spec.Name())] = homes
	}
	return kinds
})

func (h fieldHomes) addStruct(t reflect.Type, path string) {
	switch {
	case t.Kind() == reflect.Pointer:
		h.addStruct(t.Elem(), path)
	case t.Kind() == reflect.Slice:
		h.addStruct(t.Elem(), path+"[]")
	case t.Kind() == reflect.Struct:
		for field := range t.Fields() {
			if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" {
				h[name] = append(h[name], path)
				h.addStruct(field.Type, path+"."+name)
			}
		}
	}
}

func (h fieldHomes) addMessage(message protoreflect.MessageDescriptor, path string) {
	for i := range message.Fields().Len() {
		field := message.Fields().Get(i)
		name := field.JSONName()
		h[name] = append(h[name], path)
		if field.IsList() {
			name += "[]"
		}
		// A reference has common field names, such as name and namespace, which users also write as labels for rules.
		isReference := strings.HasPrefix(name, "targetRef") || name == "provider"
		if inner := field.Message(); inner != nil && !field.IsMap() && !isReference && inner.ParentFile().Package() != "google.protobuf" {
			h.addMessage(inner, path+"."+name)
		}
	}
}

// policyLayout returns nil unless an object is the manifest of a policy. The API server has removed the unknown fields of an export.
func policyLayout(kind string, obj runtime.Object, warnings []problem) *snapshot.Layout {
	homes := policyFields()[kind]
	meta, hasMetadata := obj.(metav1.Object)
	if homes == nil || !hasMetadata {
		return nil
	}
	layout := &snapshot.Layout{}
	for _, w := range warnings {
		name := w.unknownField[strings.LastIndex(w.unknownField, ".")+1:]
		if parents := homes[name]; parents != nil {
			layout.Misplaced = append(layout.Misplaced, snapshot.MisplacedField{Path: w.unknownField, Parents: slices.Clone(parents)})
		}
	}
	if layout.Misplaced == nil && !meta.GetCreationTimestamp().Time.IsZero() {
		return nil
	}
	return layout
}
