package delivery

import (
	"cmp"
	"maps"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"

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
		if inner := embeddedIn(value); r.occursIn(inner) {
			text, _ := yamledit.Rewrite(value, r.applyTo(inner)) // otherwise, the rendering lacks the edit
			return cmp.Or(text, value)
		}
	}
	return value
}

func (d *draft) editValue(document int, rewrite func(any) any) error {
	if kustomize.IsFileName(path.Base(d.path)) { // other methods edit its lists too
		if d.fields == nil {
			d.fields = d.kustomizationFields()
		}
		d.fields = rewrite(d.fields).(map[string]any)
		return nil
	}
	text := d.texts[document]
	_, value, _, err := parseDocument(text)
	if fields, _ := value.(map[string]any); err == nil && len(fields) == 0 { // a values file can be empty
		d.texts[document] = emptyMapping.ReplaceAllString(text, "")
		if d.texts[document] != "" && !strings.HasSuffix(d.texts[document], "\n") {
			d.texts[document] += "\n"
		}
		d.texts[document] += yamledit.Format(rewrite(nil), "")
	} else if err == nil {
		d.texts[document], err = yamledit.Rewrite(text, rewrite(value))
	}
	return err
}

var emptyMapping = regexp.MustCompile(`(?m)^\{\}[ \t]*\n?`)
