package install

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

// tree is decoded JSON: Helm values or a Kubernetes manifest.
type tree = map[string]any

// mustParse decodes a YAML constant of this package.
func mustParse(text string) tree {
	var t tree
	if err := yaml.Unmarshal([]byte(text), &t); err != nil {
		panic(err)
	}
	return t
}

// get returns the value at a dotted path, or nil.
func get(t tree, path string) any {
	var value any = t
	for key := range strings.SplitSeq(path, ".") {
		parent, _ := value.(tree)
		value = parent[key]
	}
	return value
}

// set stores a value at a dotted path. It ignores nil, so that optional values can be copied without a check.
func set(t tree, path string, value any) {
	if value == nil {
		return
	}
	key, rest, nested := strings.Cut(path, ".")
	if !nested {
		t[key] = value
		return
	}
	child := merge(subtree(t, key))
	set(child, rest, value)
	t[key] = child
}

func subtree(t tree, path string) tree {
	child, _ := get(t, path).(tree)
	return child
}

func list(t tree, path string) []any {
	items, _ := get(t, path).([]any)
	return items
}

// text formats a scalar as a Go template does. A missing value is empty.
func text(t tree, path string) string {
	if value := get(t, path); value != nil {
		return fmt.Sprint(value)
	}
	return ""
}

// truthy evaluates a value as the "if" of a Go template does.
func truthy(t tree, path string) bool {
	switch value := get(t, path).(type) {
	case nil:
		return false
	case bool:
		return value
	case string:
		return value != ""
	case tree:
		return len(value) > 0
	case []any:
		return len(value) > 0
	default:
		return fmt.Sprint(value) != "0"
	}
}

// requireMaps rejects settings of the wrong type, which would otherwise be ignored.
func requireMaps(t tree, paths ...string) error {
	for _, path := range paths {
		if truthy(t, path) && subtree(t, path) == nil {
			return fmt.Errorf("%s must be a map", path)
		}
	}
	return nil
}

// copyTruthy copies the keys that are set in from.
func copyTruthy(to, from tree, keys ...string) {
	for _, key := range keys {
		if truthy(from, key) {
			to[key] = from[key]
		}
	}
}

// merge combines layers as Helm does: later layers win, maps are merged, lists are replaced and null deletes.
func merge(layers ...tree) tree {
	out := tree{}
	for _, layer := range layers {
		for key, value := range layer {
			switch child := value.(type) {
			case nil:
				delete(out, key)
			case tree:
				below, _ := out[key].(tree)
				out[key] = merge(below, child)
			default:
				out[key] = value
			}
		}
	}
	return out
}

// quoted converts each value to a string, as the charts do for labels.
func quoted(t tree) tree {
	out := tree{}
	for key, value := range t {
		out[key] = fmt.Sprint(value)
	}
	return out
}

// envList converts a map to a container's env, sorted by name.
func envList(variables tree) []any {
	var out []any
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		out = append(out, tree{"name": name, "value": fmt.Sprint(variables[name])})
	}
	return out
}

func toYAML(value any) string {
	out, _ := yaml.Marshal(value) // decoded JSON always encodes
	return string(out)
}
