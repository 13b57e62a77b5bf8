package delivery

import (
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// Equal edits share one patch. With origin annotations, the time of a build grows with the square of the number of patches.

// selection is the target of a patch. It selects each name in each namespace. Both are regular expressions.
type selection struct{ names, namespaces []string }

func selectionOf(target map[string]any) selection {
	alternatives := func(key string) []string {
		pattern, _ := target[key].(string)
		return strings.FieldsFunc(pattern, func(c rune) bool { return strings.ContainsRune("(|)", c) })
	}
	return selection{alternatives("name"), alternatives("namespace")}
}

func (s selection) includes(id source.ID) bool {
	return (len(s.namespaces) == 0 || slices.Contains(s.namespaces, id.Namespace)) && slices.Contains(s.names, regexp.QuoteMeta(id.Name))
}

// applyTo returns a copy of a target with this selection.
func (s selection) applyTo(target map[string]any) map[string]any {
	out := maps.Clone(target)
	for key, values := range map[string][]string{"name": s.names, "namespace": s.namespaces} {
		if len(values) == 1 {
			out[key] = values[0]
		} else if len(values) > 1 { // Kustomize anchors the pattern
			out[key] = "(" + strings.Join(values, "|") + ")"
		}
	}
	return out
}

func (s selection) union(other selection) selection {
	merge := func(a, b []string) []string { return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b)))) }
	return selection{merge(s.names, other.names), merge(s.namespaces, other.namespaces)}
}

// withPatches adds some edits to the patches of a kustomization.
func (s *stage) withPatches(entries []any, placements []*placement) []any {
	earlier := len(entries)
	for _, p := range placements {
		target := p.methods[0].target
		first := 0
		if !p.methods[0].extendsEarlier {
			first = earlier
		}
		for _, text := range patchesFor(p) {
			at := slices.IndexFunc(entries[first:], func(entry any) bool { return s.canExtend(entry, text, p, placements) })
			if at < 0 {
				entries = append(entries, map[string]any{"patch": text, "target": target})
				continue
			}
			extended := selectionOf(fieldsAt(entries[first+at], "target")).union(selectionOf(target))
			entries[first+at] = map[string]any{"patch": text, "target": extended.applyTo(target)}
		}
	}
	return entries
}

// canExtend reports whether an entry has the same patch, and can select the object of a placement without selecting another one.
func (s *stage) canExtend(entry any, text string, p *placement, all []*placement) bool {
	target := p.methods[0].target
	known := selectionOf(fieldsAt(entry, "target"))
	added := selectionOf(target)
	isEqual := reflect.DeepEqual(entry, map[string]any{"patch": text, "target": known.applyTo(target)})
	if !isEqual || len(known.namespaces) > 0 && len(added.namespaces) == 0 {
		return false
	}
	if slices.Equal(known.namespaces, added.namespaces) {
		return true
	}
	both := known.union(added)
	return !slices.ContainsFunc(s.objectsOf(p.deployer), func(o *object) bool {
		id := o.document.ID
		isNewTarget := id.Kind == p.Object.Kind && both.includes(id) && !known.includes(id)
		if o == p.existing || !isNewTarget {
			return false
		}
		return !slices.ContainsFunc(all, func(other *placement) bool { return other.existing == o && slices.Contains(patchesFor(other), text) })
	})
}
