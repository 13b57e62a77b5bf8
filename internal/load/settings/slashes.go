package settings

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
)

// withSlashes converts the value of a key if it is a path. It does so on every system, because they share the settings file.
func withSlashes(key, value string) string {
	switch {
	case key == "filename":
		return slashpath.FromWindowsPattern(value)
	case key == "remote", slices.Contains(repositoryPathKeys, key), slices.Contains(externalPathKeys, key):
		return slashpath.FromWindows(value)
	}
	return value
}
