// Package protofields reads the fields of generated protobuf messages of any type.
package protofields

import (
	"reflect"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Without returns a shallow copy of a message that lacks some fields.
func Without(m proto.Message, omitted ...protoreflect.Name) proto.Message {
	rest := m.ProtoReflect().New()
	for field, value := range m.ProtoReflect().Range {
		if !slices.Contains(omitted, field.Name()) {
			rest.Set(field, value)
		}
	}
	return rest.Interface()
}

// EachChild visits the messages in the fields, lists and maps of a message, in no particular order. It omits proto2 extensions.
// It reads the Go struct, because protoreflect is slow for Envoy's messages, which have dozens of unset fields (BenchmarkEachChild).
func EachChild(m proto.Message, visit func(proto.Message)) { eachInStruct(reflect.ValueOf(m), visit) }

func eachInStruct(pointer reflect.Value, visit func(proto.Message)) {
	if pointer.IsNil() {
		return
	}
	fields := pointer.Elem()
	for _, index := range messageFields(fields.Type()) {
		field := fields.Field(index)
		kind := field.Kind()
		switch {
		case field.IsNil():
		case kind == reflect.Interface: // a oneof, whose value is in a wrapper struct
			eachInStruct(field.Elem(), visit)
		case kind == reflect.Slice:
			for i := range field.Len() {
				visit(asMessage(field.Index(i)))
			}
		case kind == reflect.Map:
			for _, value := range field.Seq2() {
				visit(asMessage(value))
			}
		default:
			visit(asMessage(field))
		}
	}
}

func asMessage(v reflect.Value) proto.Message {
	m, _ := v.Interface().(proto.Message)
	return m
}

var fieldsByType sync.Map // the results of messageFields

// messageFields returns the indexes of the struct fields that can contain messages.
func messageFields(t reflect.Type) []int {
	cached, _ := fieldsByType.Load(t)
	indexes, isCached := cached.([]int)
	if isCached {
		return indexes
	}
	for i := range t.NumField() {
		if field := t.Field(i); field.IsExported() && holdsMessages(field.Type) {
			indexes = append(indexes, i)
		}
	}
	fieldsByType.Store(t, indexes)
	return indexes
}

func holdsMessages(t reflect.Type) bool {
	if t.Kind() == reflect.Slice || t.Kind() == reflect.Map {
		t = t.Elem()
	}
	return t.Kind() == reflect.Interface || t.Implements(reflect.TypeFor[proto.Message]())
}
