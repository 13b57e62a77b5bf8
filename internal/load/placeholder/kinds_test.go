package placeholder

import (
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	meshconfig "istio.io/api/mesh/v1alpha1"
	extensionsv1alpha1 "istio.io/client-go/pkg/apis/extensions/v1alpha1"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	networkingv1alpha3 "istio.io/client-go/pkg/apis/networking/v1alpha3"
	networkingv1beta1 "istio.io/client-go/pkg/apis/networking/v1beta1"
	securityv1 "istio.io/client-go/pkg/apis/security/v1"
	telemetryv1 "istio.io/client-go/pkg/apis/telemetry/v1"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	k8snetworkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
)

// specTypes returns the spec, or nil, of every kind of Istio and the Gateway API, and of the Kubernetes kinds
// for workloads and networking that package load reads.
func specTypes(t *testing.T) map[string]reflect.Type {
	t.Helper()
	scheme := runtime.NewScheme()
	builder := runtime.NewSchemeBuilder(networkingv1.AddToScheme, networkingv1alpha3.AddToScheme, networkingv1beta1.AddToScheme,
		securityv1.AddToScheme, telemetryv1.AddToScheme, extensionsv1alpha1.AddToScheme, gatewayv1.Install,
		corev1.AddToScheme, appsv1.AddToScheme, batchv1.AddToScheme, discoveryv1.AddToScheme, k8snetworkingv1.AddToScheme)
	if err := builder.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	specs := map[string]reflect.Type{meshConfigKind: reflect.TypeFor[meshconfig.MeshConfig]()}
	for gvk, of := range scheme.AllKnownTypes() {
		obj, _ := reflect.New(of).Interface().(runtime.Object)
		if _, isResource := obj.(metav1.Object); !isResource {
			continue
		}
		isMeshAPI := strings.HasSuffix(gvk.Group, ".istio.io") || gvk.Group == gatewayv1.GroupName
		text := "{apiVersion: " + gvk.GroupVersion().String() + ", kind: " + gvk.Kind + ", metadata: {name: istio, namespace: istio-system}}"
		files, err := load.Bytes(t.Context(), "kind.yaml", []byte(text), "")
		if err != nil {
			t.Fatal(err)
		}
		if isMeshAPI || len(files.Objects)+len(files.Diagnostics) > 0 {
			obj.GetObjectKind().SetGroupVersionKind(gvk)
			spec, _ := of.FieldByName("Spec")
			specs[keyOf(obj).Kind] = spec.Type
		}
	}
	return specs
}

func TestEveryKindHasAnEntry(t *testing.T) {
	specs := specTypes(t)
	for name := range specs {
		if _, listed := kinds[name]; !listed {
			t.Errorf("kind %s has no entry in kinds.go", name)
		}
	}
	for name, k := range kinds {
		hasFieldReader := slices.ContainsFunc(k.fields, func(f field) bool { return f.index != nil })
		hasReader := hasFieldReader || k.define != nil || k.policy != nil || k.clients != nil
		if hasReader == (k.reason != "") {
			t.Errorf("kind %s needs either a reader or a reason", name)
		}
		if _, exists := specs[name]; !exists {
			t.Errorf("the entry %s names no kind", name)
		}
	}
}

// destinationName matches the names that these APIs give to a field, or to its type, if it refers to something that receives requests.
var destinationName = regexp.MustCompile(`(Host|Hostname|ExternalName|Service|Destination|Backend|Mirror|Delegate|Gateway|Provider|` +
	`Endpoint|Address|Authority|Uri|Url|URL|Cluster|(Backend|Parent|Target|Extension|Parameters)Ref|BackendObjectReference|Struct)(s|es)?$`)

// fieldsOf returns the exported fields of a struct. A protobuf oneof appears as one field for each of its choices.
func fieldsOf(of reflect.Type) (fields []reflect.StructField) {
	for f := range of.Fields() {
		if f.IsExported() && f.Tag.Get("protobuf_oneof") == "" {
			fields = append(fields, f)
		} else if f.IsExported() {
			message := reflect.New(of)
			m := message.Interface().(proto.Message).ProtoReflect()
			for i := range m.Descriptor().Fields().Len() {
				if choice := m.Descriptor().Fields().Get(i); choice.ContainingOneof() != nil &&
					string(choice.ContainingOneof().Name()) == f.Tag.Get("protobuf_oneof") {
					m.Set(choice, m.NewField(choice))
					fields = append(fields, reflect.StructField{Name: f.Name, Type: message.Elem().FieldByIndex(f.Index).Elem().Type()})
				}
			}
		}
	}
	return fields
}

// walkFields visits the path of each field of a type, with the type of its elements, and enters those for which visit is true.
func walkFields(of reflect.Type, path string, parents []reflect.Type, visit func(path string, of reflect.Type) bool) {
	if of.Kind() != reflect.Struct || slices.Contains(parents, of) {
		return
	}
	for _, f := range fieldsOf(of) {
		element := f.Type
		for slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Map}, element.Kind()) {
			element = element.Elem()
		}
		switch {
		case f.Anonymous && element.Name() != "BackendObjectReference":
			walkFields(element, path, append(parents, of), visit)
		case visit(path+f.Name, element):
			walkFields(element, path+f.Name+".", append(parents, of), visit)
		}
	}
}

func TestEveryDestinationFieldHasAnEntry(t *testing.T) {
	specs := specTypes(t)
	for _, name := range slices.Sorted(maps.Keys(specs)) {
		unused := map[string]bool{}
		for _, f := range kinds[name].fields {
			unused[f.path] = true
			if (f.index != nil) == (f.reason != "") {
				t.Errorf("%s %s needs either a reader or a reason", name, f.path)
			}
		}
		listed := maps.Clone(unused)
		if specs[name] == nil || kinds[name].reason == notModeled {
			continue
		}
		walkFields(specs[name], "", nil, func(path string, of reflect.Type) bool {
			isPod := strings.HasSuffix(of.Name(), "TemplateSpec") || name == "Pod" // see effect.TestEveryFieldHasARow
			if listed[path] || isPod {
				delete(unused, path)
				return false
			}
			hasEntriesBelow := slices.ContainsFunc(kinds[name].fields, func(f field) bool { return strings.HasPrefix(f.path, path+".") })
			canName := of.Kind() == reflect.String || of.Kind() == reflect.Struct && of.Name() != "BoolValue"
			if canName && !hasEntriesBelow && (destinationName.MatchString(path) || destinationName.MatchString(of.Name())) {
				t.Errorf("%s %s has no entry in kinds.go", name, path)
				return false
			}
			return true
		})
		for path := range unused {
			t.Errorf("the entry %s %s names no field", name, path)
		}
	}
}
