package render

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// IgnoredField is a field that the API does not have, usually because it is misspelled or wrongly indented.
type IgnoredField struct {
	Object result.Ref // with the line of the field
	Path   string
	Digest string // of its Unanalyzed part; empty if the field cannot be a newer one
}

var listIndex = regexp.MustCompile(`\[\d+\]`)

// identity stays the same if the resource moves to another file, or the field's list item to another position.
func (f IgnoredField) identity() string {
	return source.Digest(f.Object.Kind, f.Object.Namespace, f.Object.Name, listIndex.ReplaceAllString(f.Path, ""))
}

// IgnoredFieldWarnings returns a warning for each unknown field that a change adds. A summary is nil unless its side is manifests.
func IgnoredFieldWarnings(base, head *Summary) (warnings []result.Warning) {
	if head == nil {
		return nil
	}
	var earlier []IgnoredField
	if base != nil {
		earlier = base.IgnoredFields
	}
	for _, field := range effect.Unmatched(head.IgnoredFields, earlier, IgnoredField.identity) {
		hasGap := field.Digest != "" && slices.ContainsFunc(head.Unanalyzed, func(part Unanalyzed) bool { return part.Digest == field.Digest })
		if hasGap {
			continue
		}
		kind, _, _ := strings.Cut(field.Object.Kind, ".") // without the API group
		text := fmt.Sprintf("%s has no field %s, so the API server drops or rejects it. Correct its name or indentation.", kind, field.Path)
		warnings = append(warnings, result.Warning{Source: field.Object.Source, Text: text})
	}
	return warnings
}
