package applied

import (
	"encoding/json"
	"maps"
	"reflect"
)

// MergeMap returns the labels or annotations that result from an apply. It does not modify its arguments.
func (f Fields) MergeMap(path string, manifest, live map[string]string) map[string]string {
	if len(live) == 0 || f.Has(path) || manifest == nil && f.Has(path+".") {
		return manifest
	}
	merged := maps.Clone(live)
	maps.DeleteFunc(merged, func(key, _ string) bool { return f.Has(path + "." + key) })
	maps.Copy(merged, manifest)
	return merged
}

// MergeSpec adds the fields that others have set in a live spec to the manifest's spec, which must be a pointer.
// Lists are replaced, as in a custom resource. If the result cannot be decoded, the manifest is left unchanged.
func (f Fields) MergeSpec(manifest, live any) {
	fields := asMap(manifest)
	if fields == nil || !f.addForeign("spec", fields, asMap(live)) {
		return
	}
	target := reflect.ValueOf(manifest).Elem()
	merged := reflect.New(target.Type())
	text, err := json.Marshal(fields)
	if err == nil && json.Unmarshal(text, merged.Interface()) == nil {
		target.Set(merged.Elem())
	}
}

func (f Fields) addForeign(parent string, manifest, live map[string]any) (added bool) {
	for key, value := range live {
		path := parent + "." + key
		own, isSet := manifest[key]
		ownFields, _ := own.(map[string]any)
		liveFields, _ := value.(map[string]any)
		switch {
		case f.Has(path), !isSet && f.Has(path+"."):
		case ownFields != nil:
			added = f.addForeign(path, ownFields, liveFields) || added
		case isSet:
		case !f.HasBelow(path):
			manifest[key], added = value, true
		default:
			rest := map[string]any{}
			if f.addForeign(path, rest, liveFields) {
				manifest[key], added = rest, true
			}
		}
	}
	return added
}
