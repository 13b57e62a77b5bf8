// Package meshsetting changes single fields of a mesh configuration, with the syntax of Helm's --set.
package meshsetting

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"helm.sh/helm/v4/pkg/strvals"
	meshconfig "istio.io/api/mesh/v1alpha1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/model/yamlproto"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/typo"
)

var schema = (&meshconfig.MeshConfig{}).ProtoReflect().Descriptor()

// Check returns an error unless a PATH=VALUE text gives fields of the mesh configuration values of their types.
func Check(setting string) error {
	fields, err := strvals.Parse(setting)
	if err != nil || len(fields) == 0 {
		return errors.New("use PATH=VALUE as with helm --set, such as outboundTrafficPolicy.mode=REGISTRY_ONLY or defaultServiceExportTo={.}")
	}
	if _, hasPrefix := fields["meshConfig"]; hasPrefix {
		return errors.New("omit the prefix meshConfig")
	}
	if strings.Contains(setting, "={}") {
		return errors.New("{} is a list with one empty string, as with helm --set. To remove a field, use PATH=null")
	}
	if err := checkNames(fields, schema, ""); err != nil {
		return err
	}
	normalize(fields, schema)
	if _, refused := yamlproto.Apply(fields, &meshconfig.MeshConfig{}, ""); len(refused) > 0 {
		return fmt.Errorf("%s%s", refused[0].String(), listHint(refused[0].Field))
	}
	if text := Apply("", []string{setting}); snapshot.NewMasker().Variable("", text) != text {
		return errors.New("the value might be a credential, which reports would repeat. Put it in the file of --mesh-config")
	}
	return nil
}

func listHint(name string) string {
	if field := schema.Fields().ByJSONName(name); field != nil && field.IsList() {
		return fmt.Sprintf(". The field is a list: use %s={A,B} or %[1]s[0].FIELD=VALUE", name)
	}
	return ""
}

// Apply returns the text of a mesh configuration with settings that passed Check. An invalid text stays as it is.
func Apply(text string, settings []string) string {
	if len(settings) == 0 {
		return text
	}
	parsed, refused := yamlproto.Object(text)
	if len(refused) > 0 {
		return text
	}
	fields := map[string]any{} // parsed is nil for a text of comments
	maps.Copy(fields, parsed)
	normalize(fields, schema)
	for _, setting := range settings {
		if strvals.ParseInto(setting, fields) != nil { // the text has a value of the wrong type, for which istiod rejects it
			return text
		}
		normalize(fields, schema)
	}
	edited, _ := yaml.Marshal(fields) // the values are maps, lists and scalars
	return string(edited)
}

// isOpaque reports a well-known type, such as Duration or Struct, whose JSON form does not follow its fields.
func isOpaque(message protoreflect.MessageDescriptor) bool {
	return message == nil || message.ParentFile().Package() == "google.protobuf"
}

func checkNames(value any, message protoreflect.MessageDescriptor, path string) error {
	if isOpaque(message) {
		return nil
	}
	list, _ := value.([]any)
	for i, item := range list {
		if err := checkNames(item, message, fmt.Sprintf("%s[%d].", strings.TrimSuffix(path, "."), i)); err != nil {
			return err
		}
	}
	fields, _ := value.(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		field := message.Fields().ByJSONName(name)
		if field == nil {
			return fmt.Errorf("the mesh configuration has no field %s%s%s", path, name, nameHint(name, message))
		}
		if field.IsMap() {
			entries, _ := fields[name].(map[string]any)
			for _, entry := range entries {
				if _, isNested := entry.(map[string]any); isNested && field.MapValue().Message() == nil {
					return fmt.Errorf(`%s%s: escape the dots in a key, as in 'kubernetes\.io/metadata\.name=shop'`, path, name)
				}
			}
			continue
		}
		if err := checkNames(fields[name], field.Message(), path+name+"."); err != nil {
			return err
		}
	}
	return nil
}

// nameHint also completes the beginning of a name.
func nameHint(typed string, message protoreflect.MessageDescriptor) string {
	var names []string
	for i := range message.Fields().Len() {
		names = append(names, message.Fields().Get(i).JSONName())
	}
	hint := typo.Hint(typed, names)
	if i := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, typed) }); hint == "" && i >= 0 {
		return "\nDid you mean " + names[i] + "?"
	}
	return hint
}

// normalize gives each field its JSON name, so that a setting replaces it. It also removes nulls, and restores
// the strings that Helm's parser reads as numbers or booleans, such as the label value "true".
func normalize(fields map[string]any, message protoreflect.MessageDescriptor) {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		field := message.Fields().ByJSONName(name)
		if field == nil {
			field = message.Fields().ByTextName(name)
		}
		if field == nil {
			continue
		}
		value := fields[name]
		delete(fields, name)
		if value != nil {
			fields[field.JSONName()] = normalizeValue(value, field)
		}
	}
}

func normalizeValue(value any, field protoreflect.FieldDescriptor) any {
	switch typed := value.(type) {
	case []any:
		typed = slices.DeleteFunc(typed, func(item any) bool { return item == nil })
		for i := range typed {
			typed[i] = normalizeValue(typed[i], field)
		}
		return typed
	case map[string]any:
		if field.IsMap() {
			maps.DeleteFunc(typed, func(_ string, entry any) bool { return entry == nil })
			for key := range typed {
				typed[key] = normalizeValue(typed[key], field.MapValue())
			}
		} else if !isOpaque(field.Message()) {
			normalize(typed, field.Message())
		}
	case bool, int64:
		if field.Kind() == protoreflect.StringKind {
			return fmt.Sprint(typed)
		}
	}
	return value
}
