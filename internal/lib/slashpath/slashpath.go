// Package slashpath handles paths on disk in the one form that mesh-audit uses on every system: with forward slashes.
// Windows accepts that form, and a path that reaches a report or a committed file then also works on Linux.
//
// The functions are those of path/filepath with converted results. Unlike package path, they understand Windows volumes.
package slashpath

import (
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
)

// From converts a path of this system.
func From(name string) string { return filepath.ToSlash(name) }

// FromPattern converts a glob pattern of this system.
func FromPattern(pattern string) string {
	if runtime.GOOS == "windows" {
		return FromWindowsPattern(pattern)
	}
	return pattern
}

// FromWindows converts a path that might have been written on Windows.
func FromWindows(name string) string { return strings.ReplaceAll(name, `\`, "/") }

var escapeOrSeparator = regexp.MustCompile(`\\[\[\]{}]?`)

// FromWindowsPattern is FromWindows for a glob pattern. A backslash still escapes a bracket or brace,
// because those are the only special characters that a Windows file name can contain.
func FromWindowsPattern(pattern string) string {
	return escapeOrSeparator.ReplaceAllStringFunc(pattern, func(match string) string {
		if match == `\` {
			return "/"
		}
		return match
	})
}

// Join is filepath.Join.
func Join(elements ...string) string { return From(filepath.Join(elements...)) }

// Dir is filepath.Dir.
func Dir(name string) string { return From(filepath.Dir(name)) }

// Clean is filepath.Clean.
func Clean(name string) string { return From(filepath.Clean(name)) }

// Abs is filepath.Abs.
func Abs(name string) (string, error) {
	absolute, err := filepath.Abs(name)
	return From(absolute), err
}

// Rel is filepath.Rel.
func Rel(dir, name string) (string, error) {
	relative, err := filepath.Rel(dir, name)
	return From(relative), err
}

// EvalSymlinks is filepath.EvalSymlinks.
func EvalSymlinks(name string) (string, error) {
	resolved, err := filepath.EvalSymlinks(name)
	return From(resolved), err
}

// Glob is filepath.Glob.
func Glob(pattern string) ([]string, error) {
	matches, err := filepath.Glob(pattern)
	for i, match := range matches {
		matches[i] = From(match)
	}
	return matches, err
}
