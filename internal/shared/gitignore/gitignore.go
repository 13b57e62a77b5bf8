// Package gitignore finds the files that Git ignores, and that therefore have no earlier version.
package gitignore

import (
	"context"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// Filter returns the ignored files among names, which are relative to dir. Outside a repository, there are none.
func Filter(ctx context.Context, dir string, names []string) []string {
	if len(names) == 0 {
		return nil
	}
	cmd := exec.CommandContext(ctx, "git", "ls-files", "-z", "--others", "--ignored", "--exclude-standard", "--directory", ":/")
	cmd.Dir = dir
	out, _ := cmd.Output()
	ignored := map[string]bool{}
	for name := range strings.SplitSeq(string(out), "\x00") {
		ignored[path.Clean(name)] = true
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		for at := filepath.ToSlash(name); at != path.Dir(at); at = path.Dir(at) {
			if ignored[at] {
				return false
			}
		}
		return true
	})
}

// Matching returns the names that Git would ignore, whether or not the files exist. Outside a repository, there are none.
func Matching(ctx context.Context, dir string, names []string) []string {
	if len(names) == 0 {
		return nil
	}
	cmd := exec.CommandContext(ctx, "git", "check-ignore", "-z", "--stdin")
	cmd.Dir = dir
	cmd.Stdin = strings.NewReader(strings.Join(names, "\x00"))
	out, _ := cmd.Output() // the exit code is 1 if nothing matches
	return strings.FieldsFunc(string(out), func(c rune) bool { return c == 0 })
}
