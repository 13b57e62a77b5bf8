package render

import (
	"regexp"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

var externalResources = regexp.MustCompile(`://|github\.com|git@|helmCharts|[gG]enerator`)

// listsNothing reports a kustomization that is alone in its directory and refers only to missing paths.
func listsNothing(dir source.Path) bool {
	file := kustomize.File(dir)
	if file.IsZero() {
		return false
	}
	children, _ := dir.List() // an unreadable directory is not known to be empty
	text, err := file.Read()
	paths, _ := kustomize.Includes(dir)
	return len(children) == 1 && err == nil && !externalResources.Match(text) && len(paths) > 0 &&
		!slices.ContainsFunc(paths, func(at source.Path) bool { return !at.IsMissing() })
}

// DeletesEmpty reports whether the revision deletes a broken kustomization that defines no resources in base.
func (s *Summary) DeletesEmpty(base *Summary, name string) bool {
	return slices.ContainsFunc(base.empty, func(e *entry) bool { return e.name == name && !s.hasEntry(e.key) })
}
