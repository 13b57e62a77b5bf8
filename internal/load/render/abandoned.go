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
	children, _ := dir.List() // an unreadable directory is not known to be empty
	text, err := kustomize.File(dir).Read()
	paths, _ := kustomize.Includes(dir)
	return len(children) == 1 && err == nil && !externalResources.Match(text) && len(paths) > 0 &&
		!slices.ContainsFunc(paths, func(at source.Path) bool { return !at.IsMissing() })
}

// DeletedEmpty returns the names of the broken kustomizations that define no resources in base, and that head deletes.
func DeletedEmpty(base, head *Summary) (names []string) {
	if base == nil || head == nil {
		return nil
	}
	for _, e := range base.empty {
		if !head.hasEntry(e.key) {
			names = append(names, e.name)
		}
	}
	return names
}
