package access

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// pathSet is a set of path patterns with exceptions. Without paths, it has every path.
type pathSet struct{ paths, except []string }

// region is a prefix whose paths have the same result, apart from the longer patterns that it lists.
type region struct {
	pattern string
	works   bool
	inside  []*region // those with the opposite result
}

// placeholder matches a path segment, or the start of a file name, that the search has chosen freely.
var placeholder = regexp.MustCompile(`/` + calls.Anything + `($|[/.])`)

// pathSets generalizes sampled paths, which are sorted, to patterns. A rule names each sample, or the sample is one of
// the reach.Neighbors of such a path. The results of its neighbors show whether the rule matches a prefix.
func pathSets(paths []string, works map[string]bool) []pathSet {
	if len(works) == 0 {
		return nil
	}
	sampled := func(path string) bool { _, found := slices.BinarySearch(paths, path); return found }
	anyPath := "/" + calls.Anything
	root := &region{pattern: "/*", works: works[anyPath] || !sampled(anyPath) && works[paths[0]]}
	prefixes, all := map[string]*region{"/": root}, []*region{root}
	add := func(path, pattern string, result bool) *region {
		parent := root
		for end := len(path); end > 0 && parent == root; end-- {
			if r := prefixes[path[:end]]; r != nil {
				parent = r
			}
		}
		if parent.works == result || slices.ContainsFunc(parent.inside, func(r *region) bool { return r.pattern == pattern }) {
			return nil
		}
		r := &region{pattern: pattern, works: result}
		parent.inside, all = append(parent.inside, r), append(all, r)
		return r
	}
	isNeighbor := map[string]bool{anyPath + anyPath: true}
	for _, path := range paths { // a prefix sorts before the paths that start with it
		if isNeighbor[path] {
			continue
		}
		for _, neighbor := range reach.Neighbors(path) {
			if prefix := strings.TrimSuffix(neighbor, calls.Anything); sampled(neighbor) {
				if isNeighbor[neighbor] = true; prefixes[prefix] == nil {
					prefixes[prefix] = add(prefix, withWildcards(prefix)+"*", works[neighbor])
				}
			}
		}
		add(path, withWildcards(path), works[path])
	}
	return setsOf(all)
}

func withWildcards(path string) string { return placeholder.ReplaceAllString(path, "/*$1") }

// setsOf returns one set for all regions without exceptions, and one for each other region that works.
func setsOf(regions []*region) (sets []pathSet) {
	var simple []string
	for i, r := range regions {
		if !r.works {
			continue
		}
		var set pathSet
		for _, exception := range r.inside {
			set.except = append(set.except, exception.pattern)
		}
		switch slices.Sort(set.except); {
		case i == 0:
			sets = append(sets, set)
		case len(set.except) == 0:
			simple = append(simple, r.pattern)
		default:
			sets = append(sets, pathSet{[]string{r.pattern}, set.except})
		}
	}
	if slices.Sort(simple); len(simple) > 0 {
		sets = append(sets, pathSet{paths: slices.Compact(simple)})
	}
	return sets
}
