package source

import (
	"strings"

	"github.com/bmatcuk/doublestar/v4"
)

// Glob returns the files that match the path as a pattern, in the order of their names. A path that exists matches only itself.
func (p Path) Glob() (matches []Path) {
	name := p.From(p.Root())
	if !p.IsMissing() {
		return []Path{p}
	} else if !strings.ContainsAny(name, "*?[") {
		return nil
	}
	prefix, pattern := doublestar.SplitPattern(name)
	dir := p.Root().Join(prefix)
	err := dir.Walk(func(at Path, isDir bool) bool {
		if !isDir && doublestar.MatchUnvalidated(pattern, at.From(dir)) {
			matches = append(matches, at)
		}
		return strings.Contains(pattern, "**") || strings.Count(at.From(dir), "/") < strings.Count(pattern, "/")
	})
	if err != nil {
		return nil
	}
	return matches
}
