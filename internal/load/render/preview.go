package render

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

const compareRevisions = "If it is unchanged, compare two revisions of the manifests with --base, or skip its file with --exclude."

// IsExcluded reports whether a pattern of --exclude matches the part's file.
func (part *Unanalyzed) IsExcluded(patterns []string) bool {
	return matchesAny(patterns, source.Open(nil, "."), source.Open(nil, part.Object.Source.File))
}

// previewedParts adapts the result of changedParts to a head that is only applied to the base.
func (c *Change) previewedParts(added, removed []Unanalyzed) (_, _ []Unanalyzed) {
	if c.BaseIsUnknown {
		for _, part := range slices.Concat(c.Head.Unanalyzed, c.Head.ProviderResources) {
			if part.EditMatters {
				part.Namespace = cmp.Or(part.Namespace, part.Object.Namespace)
				added = append(added, part)
			}
		}
		added = slices.DeleteFunc(added, func(part Unanalyzed) bool { return !part.canBlock() })
	}
	inBase := map[[3]string]bool{}
	name := func(object result.Ref) [3]string { return [3]string{object.Kind, object.Namespace, object.Name} }
	for _, part := range c.Base.Unanalyzed {
		inBase[name(part.Object)] = true
	}
	isExcluded := func(part Unanalyzed) bool { // also if the file is named, or if a kustomization or chart deploys it
		return !inBase[name(part.Object)] && part.IsExcluded(c.Exclude)
	}
	added = slices.DeleteFunc(added, isExcluded)
	for i := range added {
		if part := &added[i]; part.canBlock() && !inBase[name(part.Object)] {
			part.Reason.NextStep = strings.TrimSpace(part.Reason.NextStep + " " + compareRevisions)
			part.mayBeUnchanged = c.BaseIsUnknown
		}
	}
	return added, slices.DeleteFunc(removed, func(part Unanalyzed) bool { return !c.Replaces(part.Object) })
}

// UnknownBaseGaps reports the unanalyzed parts of manifests that are compared with a cluster, which does not show their earlier versions.
func UnknownBaseGaps(parts []Unanalyzed, exclude []string, mayAffect func(*Unanalyzed) bool) []result.Gap {
	c := &Change{Base: &Summary{}, Head: &Summary{Unanalyzed: parts}, BaseIsUnknown: true, Exclude: exclude}
	added, _ := changedParts(nil, parts)
	added, _ = c.previewedParts(added, nil)
	gaps, versions := gapsOfParts(added, nil, mayAffect)
	versions.bind(gaps)
	return gaps
}

// BlockingParts returns the unanalyzed parts whose edit can block a check, and that have no Owner.
// It separates those of files, most of which only a comparison collects.
func (s *Summary) BlockingParts() (resources, files []Unanalyzed) {
	if s == nil {
		return nil, nil
	}
	for _, part := range s.Unanalyzed {
		switch {
		case !part.canBlock(), part.Owner != "", part.Reason.String() == "":
		case part.Object.Kind == "File":
			files = append(files, part)
		default:
			resources = append(resources, part)
		}
	}
	return resources, files
}

func (u *Unanalyzed) canBlock() bool {
	return slices.Contains([]Scope{AffectsProxies, AffectsPods, AffectsGateways}, u.Scope)
}
