package protofields_test

import (
	"maps"
	"testing"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/mesh-audit/mesh-audit/internal/lib/protofields"
	_ "github.com/mesh-audit/mesh-audit/internal/predict/xds/patch" // registers Envoy's extensions
)

// setField gives a field a value, and returns the messages in that value.
func setField(m protoreflect.Message, field protoreflect.FieldDescriptor) map[proto.Message]int {
	var values []protoreflect.Value
	switch {
	case field.IsMap():
		entries := m.Mutable(field).Map()
		values = append(values, entries.NewValue())
		entries.Set(field.MapKey().Default().MapKey(), values[0])
	case field.IsList():
		list := m.Mutable(field).List()
		values = append(values, list.NewElement(), list.NewElement())
		list.Append(values[0])
		list.Append(values[1])
	default:
		values = append(values, m.NewField(field))
		m.Set(field, values[0])
	}
	children := map[proto.Message]int{}
	for _, value := range values {
		if child, ok := value.Interface().(protoreflect.Message); ok {
			children[child.Interface()]++
		}
	}
	return children
}

// This test fails if a dependency switches to protobuf's opaque API, which hides the struct fields.
func TestEachChildFindsEveryFieldOfEveryRegisteredType(t *testing.T) {
	checked := 0
	for messageType := range protoregistry.GlobalTypes.RangeMessages {
		protofields.EachChild(messageType.Zero().Interface(), func(proto.Message) { t.Error("a nil message has a child") })
		fields := messageType.Descriptor().Fields()
		for i := range fields.Len() {
			m := messageType.New()
			want := setField(m, fields.Get(i))
			got := map[proto.Message]int{}
			protofields.EachChild(m.Interface(), func(child proto.Message) { got[child]++ })
			if !maps.Equal(got, want) {
				t.Errorf("%s: got %v, want %v", fields.Get(i).FullName(), got, want)
			}
			checked++
		}
	}
	if checked < 1000 {
		t.Errorf("only %d fields are registered", checked)
	}
}

func TestWithoutKeepsTheOriginal(t *testing.T) {
	original := &listenerv3.Listener{Name: "web", FilterChains: []*listenerv3.FilterChain{{}}}
	got := protofields.Without(original, "filter_chains")
	if !proto.Equal(got, &listenerv3.Listener{Name: "web"}) || len(original.GetFilterChains()) != 1 {
		t.Errorf("got %v from %v", got, original)
	}
}

func BenchmarkEachChild(b *testing.B) {
	m := &routev3.RouteAction{RetryPolicy: &routev3.RetryPolicy{}}
	b.Run("struct", func(b *testing.B) {
		for b.Loop() {
			protofields.EachChild(m, func(proto.Message) {})
		}
	})
	b.Run("protoreflect", func(b *testing.B) {
		for b.Loop() {
			m.ProtoReflect().Range(func(protoreflect.FieldDescriptor, protoreflect.Value) bool { return true })
		}
	})
}
