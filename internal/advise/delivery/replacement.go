package delivery

import (
	"cmp"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"

	kyaml "sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/lib/yamledit"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
)

// A replacement is the edit of a list that a patch or a values file might spell out.
type replacement struct{ old, wanted []any }

// changedLists returns the lists that contain all differences between two values, the outermost first.
func changedLists(before, after any) (lists []replacement) {
	var changed [][2]any
	oldItems, _ := before.([]any)
	items, _ := after.([]any)
	if len(oldItems) > 0 {
		lists = []replacement{{oldItems, items}}
	}
	for i := 0; len(items) == len(oldItems) && i < len(items); i++ {
		changed = append(changed, [2]any{oldItems[i], items[i]})
	}
	oldFields, _ := before.(map[string]any)
	fields, _ := after.(map[string]any)
	for key := range fields {
		changed = append(changed, [2]any{oldFields[key], fields[key]})
	}
	changed = slices.DeleteFunc(changed, func(pair [2]any) bool { return reflect.DeepEqual(pair[0], pair[1]) })
	if len(changed) != 1 {
		return lists
	}
	return append(lists, changedLists(changed[0][0], changed[0][1])...)
}

func (r replacement) occursIn(value any) bool { return !reflect.DeepEqual(r.applyTo(value), value) }

// applyTo returns a copy of a value in which the list is replaced, even inside YAML text, such as an inline patch.
func (r replacement) applyTo(value any) any {
	if reflect.DeepEqual(value, r.old) {
		return r.wanted
	}
	switch value := value.(type) {
	case map[string]any:
		out := maps.Clone(value)
		for key := range out {
			out[key] = r.applyTo(out[key])
		}
		return out
	case []any:
		out := slices.Clone(value)
		for i := range out {
			out[i] = r.applyTo(out[i])
		}
		return out
	case string:
		var inner any
		isYAML := strings.Contains(value, "\n") && kyaml.Unmarshal([]byte(value), &inner) == nil
		if _, isText := inner.(string); isYAML && !isText && r.occursIn(inner) {
			text, _ := yamledit.Rewrite(value, r.applyTo(inner)) // otherwise, the rendering lacks the edit
			return cmp.Or(text, value)
		}
	}
	return value
}

func (d *draft) editValue(document int, r replacement) error {
	if kustomize.IsFileName(path.Base(d.path)) { // other methods edit its lists too
		for key := range d.kustomizationFields() {
			if r.occursIn(itemsAt(d.kustomizationFields(), key)) {
				d.editList(key, func(items []any) []any { return r.applyTo(items).([]any) })
			}
		}
		return nil
	}
	_, value, _, err := parseDocument(d.texts[document])
	if err == nil {
		d.texts[document], err = yamledit.Rewrite(d.texts[document], r.applyTo(value))
	}
	return err
}
