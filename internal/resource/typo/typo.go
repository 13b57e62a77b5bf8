// Package typo suggests the name that the user probably meant.
package typo

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Hint returns a line that suggests the name of which typed is a misspelling, or "".
func Hint(typed string, names []string) string {
	if i := slices.IndexFunc(names, func(name string) bool { return name != typed && snapshot.Nearly(name, typed) }); i >= 0 {
		return "\nDid you mean " + names[i] + "?"
	}
	return ""
}
