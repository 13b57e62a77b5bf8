package render

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// surveyIncludedOverlays handles the overlays that another overlay builds on, because they can also be deployed on their own.
// An overlay with a usual environment name becomes a root. Any other is listed as unassigned.
func (r *run) surveyIncludedOverlays(ctx context.Context, isRoot map[*entry]bool) error {
	hasOverlays := map[string]bool{}
	isOnlyBase := map[string]bool{}
	for _, e := range r.entries {
		if e.kind != kustomizationEntry {
			continue
		}
		if isRoot[e] && e.path != e.top {
			hasOverlays[e.path.Dir().Key()] = true
		}
		if bases := basesOf(e.path); len(bases) == 1 {
			isOnlyBase[bases[0].Key()] = true
		}
	}
	for _, e := range r.entries {
		isIncluded := e.kind == kustomizationEntry && !isRoot[e] && r.out.Summary.referenced[e.key] == readByBuild
		if !isIncluded || !hasOverlays[e.path.Dir().Key()] || baseDirectory.MatchString(e.path.Base()) || isComponent(e.path) {
			continue
		}
		switch {
		case isConventional(e.path.Base()):
			err := r.renderAhead(ctx, []*entry{e}, nil)
			if err != nil {
				return err
			}
			r.explore(ctx, e)
			isRoot[e] = true
		case isOnlyBase[e.path.Key()] && len(basesOf(e.path)) > 0 && !isTestPath(e.path):
			r.survey.Unassigned = append(r.survey.Unassigned, e.name)
		}
	}
	return nil
}

// basesOf returns the kustomizations outside a directory that it builds on.
func basesOf(dir source.Path) []source.Path {
	includes, _ := kustomize.Includes(dir)
	return slices.DeleteFunc(includes, func(at source.Path) bool { return !at.IsDir() || dir.Contains(at) || isComponent(at) })
}

func isComponent(dir source.Path) bool {
	_, found := kustomize.Includes(dir)
	return found
}
