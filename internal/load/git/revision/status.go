package revision

import (
	"context"
	"io/fs"
	"slices"
	"strings"
)

// Unchanged reports whether a path from the repository's root is known to be the same in two revisions.
// An empty head means the working tree.
func (r *Repo) Unchanged(ctx context.Context, base, head, name string) bool {
	commits, err := r.commits(ctx, base, head)
	if err == nil {
		options := []string{"diff", "--quiet", "--no-ext-diff", "--ignore-submodules=untracked"}
		_, err = r.git(ctx, slices.Concat(options, commits, []string{"--", ":(top,literal)" + name})...)
	}
	return err == nil
}

// Ignores reports whether Git ignores a path of the working tree, or all files in it.
func (r *Repo) Ignores(ctx context.Context, name string) bool {
	list := func(options ...string) bool {
		args := slices.Concat([]string{"ls-files", "--exclude-standard"}, options, []string{"--", name})
		out, _ := r.git(ctx, args...) // fails without a working tree
		return len(out) > 0
	}
	return !list("--cached", "--others") && list("--others", "--ignored")
}

// Uncommitted lists the files in the repository's directory that differ from HEAD, and the untracked files that Git does not ignore.
// The paths start at the repository's root.
func (r *Repo) Uncommitted(ctx context.Context) (changed, untracked []string, err error) {
	out, err := r.git(ctx, "status", "--porcelain", "-z", "--no-renames", "--untracked-files=all", "--", ".")
	for entry := range strings.SplitSeq(string(out), "\x00") {
		const nameOffset = len("XY ")
		switch {
		case len(entry) <= nameOffset:
		case strings.HasPrefix(entry, "??"):
			untracked = append(untracked, entry[nameOffset:])
		default:
			changed = append(changed, entry[nameOffset:])
		}
	}
	return changed, untracked, err
}

// Submodules returns the paths of the working tree's submodules, from the repository's root.
func (r *Repo) Submodules(ctx context.Context) (names []string, err error) {
	index, err := r.index(ctx)
	return submodulesIn(index), err
}

// submodulesIn reads the output of "git ls-files -z -t --stage".
func submodulesIn(index string) (names []string) {
	for e := range indexEntries(index) {
		if e.mode == submoduleMode {
			names = append(names, e.name)
		}
	}
	return names
}

// Submodules returns the paths of the revision's submodules, in no particular order.
func (t *Tree) Submodules() (names []string) {
	for name, e := range t.entries {
		if e.kind&fs.ModeIrregular != 0 {
			names = append(names, name)
		}
	}
	return names
}
