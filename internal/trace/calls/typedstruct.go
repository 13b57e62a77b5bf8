package calls

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"
)

// typedStruct is an extension's configuration as JSON. istiod passes it to Envoy without validation.
type typedStruct interface {
	GetTypeUrl() string
	GetValue() *structpb.Struct
}

// DecodeExtension returns an extension's configuration as Envoy reads it, or the reason why Envoy cannot decode it.
// Both are nil if the configuration is missing or its type is unknown.
func DecodeExtension(config *anypb.Any) (proto.Message, error) {
	m, _ := config.UnmarshalNew() // nil for an unknown type
	typed, ok := m.(typedStruct)
	if !ok {
		return m, nil
	}
	known, _ := protoregistry.GlobalTypes.FindMessageByURL(typed.GetTypeUrl())
	if known == nil {
		return nil, nil
	}
	name := known.Descriptor().Name()
	text, err := json.Marshal(lenientMessage(known.Descriptor(), typed.GetValue().AsMap()))
	if err != nil {
		return nil, fmt.Errorf("the TypedStruct for %s is not valid JSON", name)
	}
	m = known.New().Interface()
	if err := (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(text, m); err != nil {
		return nil, fmt.Errorf("the TypedStruct is not a valid %s: %s", name, jsonPosition.ReplaceAllString(err.Error(), ""))
	}
	return m, nil
}

// jsonPosition refers to the re-encoded text, which users do not see.
var jsonPosition = regexp.MustCompile(`^proto:[\s\x{a0}]*(syntax error )?(\(line \d+:\d+\): )?`)

// lenientMessage rewrites the JSON of a message that Envoy's parser accepts and Go's does not. It drops unknown fields, as Envoy does
// for dynamic configuration.
func lenientMessage(m protoreflect.MessageDescriptor, value any) any {
	object, isObject := value.(map[string]any)
	switch name := m.FullName(); {
	case name == "google.protobuf.Any" && isObject:
		return lenientAny(object)
	case name == "google.protobuf.Duration" && isObject:
		seconds, _ := strconv.ParseFloat(fmt.Sprint(object["seconds"]), 64)
		nanos, _ := strconv.ParseFloat(fmt.Sprint(object["nanos"]), 64)
		return fmt.Sprintf("%.9fs", seconds+nanos/1e9)
	case m.ParentFile().Path() == "google/protobuf/wrappers.proto":
		if isObject {
			value = object["value"]
		}
		return lenientValue(m.Fields().Get(0), value)
	case name.Parent() == "google.protobuf" || !isObject:
		return value
	}
	out := map[string]any{}
	for key, item := range object {
		field := m.Fields().ByJSONName(key)
		if field == nil {
			field = m.Fields().ByTextName(key)
		}
		if field != nil && item != nil {
			out[field.TextName()] = lenientField(field, item)
		}
	}
	return out
}

// lenientAny replaces the content of an unknown type, which cannot be checked, with an empty message.
func lenientAny(object map[string]any) any {
	url, _ := object["@type"].(string)
	known, err := protoregistry.GlobalTypes.FindMessageByURL(url)
	if err != nil {
		return map[string]any{"@type": "type.googleapis.com/google.protobuf.Struct", "value": map[string]any{}}
	}
	if known.Descriptor().FullName().Parent() == "google.protobuf" {
		return object
	}
	out, _ := lenientMessage(known.Descriptor(), object).(map[string]any)
	out["@type"] = url
	return out
}

func lenientField(field protoreflect.FieldDescriptor, value any) any {
	if entries, isObject := value.(map[string]any); field.IsMap() && isObject {
		out := map[string]any{}
		for key, item := range entries {
			out[key] = lenientValue(field.MapValue(), item)
		}
		return out
	}
	if !field.IsList() {
		return lenientValue(field, value)
	}
	items, isList := value.([]any)
	if !isList {
		items = []any{value}
	}
	out := make([]any, len(items))
	for i, item := range items {
		out[i] = lenientValue(field, item)
	}
	return out
}

func lenientValue(field protoreflect.FieldDescriptor, value any) any {
	text, isText := value.(string)
	switch {
	case field.Message() != nil:
		return lenientMessage(field.Message(), value)
	case isText && field.Kind() == protoreflect.BoolKind && (text == "true" || text == "false"):
		return text == "true"
	case isText && field.Enum() != nil:
		if number, err := strconv.Atoi(text); err == nil {
			return number
		}
		for i := range field.Enum().Values().Len() {
			if name := string(field.Enum().Values().Get(i).Name()); strings.EqualFold(name, text) {
				return name
			}
		}
	}
	return value
}
