// Package applied determines which fields of a resource an apply has set, and therefore which fields the next apply can remove.
//
// apimachinery's three-way merge needs the complete previous manifest and the complete live resource. A snapshot must contain
// neither, because they include environment variables. This package works with field paths instead.
package applied

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// Fields is a sorted list of field paths, such as "metadata.labels.app". A path covers everything below it.
//
// A path that ends with a dot is a map that a client-side apply has set. If the next manifest omits that map, kubectl
// removes all its keys, including those that others added.
type Fields []string

// The paths of the metadata maps.
const (
	Labels         = "metadata.labels"
	Annotations    = "metadata.annotations"
	PodLabels      = "spec.template." + Labels
	PodAnnotations = "spec.template." + Annotations
)

// The paths of the lists that Kubernetes merges item by item. An item's path ends with its port number or name.
const (
	Ports      = "spec.ports"
	Containers = "spec.template.spec.containers"
)

// mergeKey returns the field that identifies the items of a list, or "" if the list is treated as one value.
func mergeKey(path string) string {
	switch {
	case path == Ports:
		return "port"
	case path == Containers, strings.HasPrefix(path, Containers) && strings.HasSuffix(path, ".env"):
		return "name"
	}
	return ""
}

// Has reports whether the list contains a path.
func (f Fields) Has(path string) bool {
	_, found := slices.BinarySearch(f, path)
	return found
}

// HasBelow reports whether the list contains a field inside the given one.
func (f Fields) HasBelow(path string) bool {
	i, _ := slices.BinarySearch(f, path+".")
	return i < len(f) && strings.HasPrefix(f[i], path+".")
}

// Union returns the paths that are in any of the lists.
func Union(lists ...Fields) Fields {
	all := slices.Concat(lists...)
	slices.Sort(all)
	return slices.Compact(all)
}

// InManifest returns the fields that a decoded manifest sets.
func InManifest(manifest any) Fields {
	return slices.DeleteFunc(inDocument(asMap(manifest)), func(path string) bool { return strings.HasSuffix(path, ".") })
}

// asMap returns nil for a value that is not a JSON object.
func asMap(value any) (fields map[string]any) {
	text, err := json.Marshal(value)
	if err != nil || json.Unmarshal(text, &fields) != nil {
		return nil
	}
	return fields
}

// maxPathLength stops the descent into deeply nested values, whose paths would need quadratic space.
const maxPathLength = 512

func inDocument(document map[string]any) Fields {
	var f Fields
	f.addValue("metadata", document["metadata"])
	f.addValue("spec", document["spec"])
	return Union(f)
}

func (f *Fields) addValue(path string, value any) {
	fields, isMap := value.(map[string]any)
	items, _ := value.([]any)
	switch {
	case value == nil:
	case isMap && len(path) < maxPathLength:
		*f = append(*f, path+".")
		for key, child := range fields {
			f.addValue(path+"."+key, child)
		}
	default:
		*f = append(*f, path)
		for _, item := range items {
			if below := itemPath(path, item); below != "" {
				*f = append(*f, below)
				f.addValue(below, item)
			}
		}
	}
}

// itemPath returns the path of a list item, or "" if the list is treated as one value.
func itemPath(list string, item any) string {
	fields, _ := item.(map[string]any)
	if key := mergeKey(list); key != "" && fields[key] != nil {
		return fmt.Sprint(list, ".", fields[key])
	}
	return ""
}
