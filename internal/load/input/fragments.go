package input

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
)

// newFragments warns of the documents that a change adds to a file of manifests, and that are not manifests themselves.
// A report omits the other skipped input, because it is the same for every change.
func (c *comparison) newFragments() (warnings []result.Warning) {
	for _, source := range addedFragments(c.baseRead.fragments(), c.headRead.fragments()) {
		warnings = append(warnings, result.Warning{
			Source: source, Text: `This YAML document is not a manifest, so it was skipped. Check for a misplaced "---".`,
		})
	}
	return warnings
}

// fragments returns the skipped documents of the files that also have resources.
func (r *reading) fragments() (sources []result.Source) {
	if r.summary() == nil || len(r.files.Passed) == 0 {
		return nil
	}
	hasResources := map[string]bool{}
	for _, o := range r.files.Objects {
		hasResources[o.Source.File] = hasResources[o.Source.File] || !o.IsRendered
	}
	for _, skipped := range r.files.Passed {
		isDocument := skipped.Why == load.NoObject && skipped.Source.Line > 0
		if isDocument && hasResources[skipped.Source.File] {
			sources = append(sources, skipped.Source)
		}
	}
	return sources
}

// addedFragments pairs each fragment of the base with one of the head, and returns the head's other fragments.
// The sides can be different directories, so the longest common end of the paths decides, and then the nearest line.
func addedFragments(base, head []result.Source) []result.Source {
	type pair struct{ old, current, commonParts, distance int }
	var pairs []pair
	for i, old := range base {
		for j, current := range head {
			if parts := commonPathEnd(old.File, current.File); parts > 0 {
				pairs = append(pairs, pair{i, j, parts, max(old.Line-current.Line, current.Line-old.Line)})
			}
		}
	}
	slices.SortStableFunc(pairs, func(x, y pair) int { return cmp.Or(y.commonParts-x.commonParts, x.distance-y.distance) })
	isTaken := make([]bool, len(base))
	isOld := make([]bool, len(head))
	for _, p := range pairs {
		if !isTaken[p.old] && !isOld[p.current] {
			isTaken[p.old] = true
			isOld[p.current] = true
		}
	}
	var added []result.Source
	for j, current := range head {
		if !isOld[j] {
			added = append(added, current)
		}
	}
	return added
}

// commonPathEnd counts the elements with which both paths end.
func commonPathEnd(a, b string) (count int) {
	x, y := strings.Split(a, "/"), strings.Split(b, "/")
	for count < min(len(x), len(y)) && x[len(x)-1-count] == y[len(y)-1-count] {
		count++
	}
	return count
}
