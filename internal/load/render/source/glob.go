package source

import (
	"errors"
	"io/fs"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
)

// IsLiteral reports whether a path stands for itself instead of being expanded. A pattern does so only if that file exists,
// because disks reject its characters with various errors. An inaccessible path is also literal, so that reading it reports the error.
func (p Path) IsLiteral() bool {
	_, err := p.Stat()
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return err == nil
	}
	dir, pattern := p.splitPattern()
	if pattern == "" {
		return true
	}
	_, err = dir.List()
	return err != nil && !errors.Is(err, fs.ErrNotExist)
}

// splitPattern returns the directory before the first wildcard, and the rest of the path. The rest is empty if there is no wildcard.
func (p Path) splitPattern() (dir Path, pattern string) {
	name := p.From(p.Root())
	if !strings.ContainsAny(name, "*?[") {
		return p, ""
	}
	prefix, pattern := doublestar.SplitPattern(name)
	return p.Root().Join(prefix), pattern
}

// Glob returns the files that match the path as a pattern, in the order of their names. A path that exists matches only itself.
func (p Path) Glob() (matches []Path) {
	if p.IsLiteral() {
		return []Path{p}
	}
	dir, pattern := p.splitPattern()
	if pattern == "" {
		return nil
	}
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
