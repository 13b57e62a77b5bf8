package repair

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
)

type fields = map[string]any

// flow writes a value as YAML on one line.
func flow(value any) string {
	var items []string
	switch value := decoded(value).(type) {
	case fields:
		return "{" + strings.Join(entries(value), ", ") + "}"
	case []any:
		for _, item := range value {
			items = append(items, flow(item))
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
		lines = append(lines, yamltext.String(key)+": "+flow(mapping[key]))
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

// newResource returns a fix that creates a resource. spec has the lines of its spec, without indentation.
func newResource(apiVersion string, object result.Ref, spec ...string) result.Fix {
	head := yamltext.Sprintf("apiVersion: %s\nkind: %s\nmetadata: {name: %s, namespace: %s}\nspec:\n  ",
		apiVersion, object.Kind, object.Name, object.Namespace)
	return result.Fix{Object: object, YAML: head + strings.ReplaceAll(strings.Join(spec, "\n"), "\n", "\n  ")}
}
