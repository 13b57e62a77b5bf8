package repair

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

type fields = map[string]any

// Flow writes a value as YAML on one line.
func Flow(value any) string {
	var items []string
	switch value := decoded(value).(type) {
	case fields:
		return "{" + strings.Join(entries(value), ", ") + "}"
	case []any:
		for _, item := range value {
			items = append(items, Flow(item))
		}
		return "[" + strings.Join(items, ", ") + "]"
	case string:
		return yamltext.String(value)
	case float64:
		return fmt.Sprintf("%.15g", value)
	default:
		return fmt.Sprint(value)
	}
}

func entries(mapping fields) (lines []string) {
	for _, key := range slices.Sorted(maps.Keys(mapping)) {
		lines = append(lines, yamltext.String(key)+": "+Flow(mapping[key]))
	}
	return lines
}

// listOf writes mappings as the items of a list, with one line for each key.
func listOf[T any](items ...T) string {
	var lines []string
	for _, item := range items {
		mapping, _ := decoded(item).(fields)
		lines = append(lines, "- "+strings.Join(entries(mapping), "\n  "))
	}
	return strings.Join(lines, "\n")
}

// newResource returns an edit that creates a resource for a workload. spec has the lines of its spec, without indentation.
func newResource(apiVersion string, object result.Ref, beside *dataplane.Pod, spec ...string) Edit {
	head := yamltext.Sprintf("apiVersion: %s\nkind: %s\nmetadata: {name: %s, namespace: %s}\nspec:\n  ",
		apiVersion, object.Kind, object.Name, object.Namespace)
	text := head + strings.ReplaceAll(strings.Join(spec, "\n"), "\n", "\n  ")
	return Edit{Fix: result.Fix{Object: object, YAML: text}, Beside: targetOf(beside)}
}

// addition returns an edit that adds list items or keys to a field.
func addition(object result.Ref, field, text string) Edit {
	return Edit{Fix: result.Fix{Object: object, Field: field, YAML: text}}
}

// AsNewResources replaces the edits of existing resources with their alternatives. It returns false if a resource has none.
func AsNewResources(edits []Edit) (resources []Edit, isComplete bool) {
	isReplaced := map[result.Ref]bool{}
	for _, e := range edits {
		switch {
		case e.Field == "":
			resources = append(resources, e)
		case e.Instead != nil:
			resources = append(resources, *e.Instead)
			isReplaced[e.Object] = true
		case !isReplaced[e.Object]:
			return nil, false
		}
	}
	return resources, true
}
