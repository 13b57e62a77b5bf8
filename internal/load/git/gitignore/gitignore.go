// Package gitignore finds the files that Git ignores, and that therefore have no earlier version.
package gitignore

import (
	"context"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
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
		for at := name; at != path.Dir(at); at = path.Dir(at) {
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

// Uncommittable returns the paths below dir that a commit would omit: ignored files and directories, and nested checkouts
// that are not submodules. They are relative to dir. Outside a repository, there are none.
func Uncommittable(ctx context.Context, dir string) []string {
	// Git also lists a directory that merely has no other files than ignored ones.
	names := Matching(ctx, dir, listFiles(ctx, dir, "--others", "--ignored", "--exclude-standard", "--directory"))
	for _, name := range listFiles(ctx, dir, "--others", "--exclude-standard") {
		if strings.HasSuffix(name, "/") {
			names = append(names, name)
		}
	}
	return names
}

// NotCheckedOut returns the files below dir that a sparse checkout omits.
func NotCheckedOut(ctx context.Context, dir string) (names []string) {
	for _, line := range listFiles(ctx, dir, "-t") {
		name, isSkipped := strings.CutPrefix(line, "S ")
		if !isSkipped {
			continue
		}
		_, err := os.Lstat(slashpath.Join(dir, name))
		if err != nil {
			names = append(names, name)
		}
	}
	return names
}

func listFiles(ctx context.Context, dir string, args ...string) []string {
	cmd := exec.CommandContext(ctx, "git", append([]string{"ls-files", "-z"}, args...)...)
	cmd.Dir = dir
	out, _ := cmd.Output() // it fails outside a repository
	return strings.FieldsFunc(string(out), func(c rune) bool { return c == 0 })
}
