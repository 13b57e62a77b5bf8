package render

import (
	"context"
	"os"
	"regexp"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitignore"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// LocalFiles are the files and directories of a work tree that neither a controller nor CI can read, by source.Path.Key.
type LocalFiles map[string]bool

// FindLocalFiles returns the paths that Git ignores, and the nested checkouts, in the repository of a directory.
func FindLocalFiles(ctx context.Context, dir string) LocalFiles {
	files := LocalFiles{}
	root := source.Open(nil, dir).Root()
	if !root.InGit() {
		return files
	}
	for _, name := range gitignore.Uncommittable(ctx, root.Key()) {
		files[root.Join(name).Key()] = true
	}
	return files
}

// Contains reports whether a path is one of the files, or is in one of the directories.
func (files LocalFiles) Contains(key string) bool {
	for ; key != slashpath.Dir(key); key = slashpath.Dir(key) {
		if files[key] {
			return true
		}
	}
	return false
}

// isLocal reports a path to skip in a directory. top is the path that the user named, which can itself be local.
// A linked work tree is skipped even without LocalFiles, because it repeats every resource. A comparison accounts for it with Ignored.
func (r *run) isLocal(top, at source.Path, isDir bool) bool {
	if r.Tree != nil || r.Ignored != nil {
		return false
	}
	return r.LocalFiles[at.Key()] && !r.LocalFiles.Contains(top.Key()) || isDir && isLinkedWorkTree(at.Key())
}

// linkedGitDirectory matches the .git file that "git worktree add" writes. That of a submodule ends with modules/NAME.
var linkedGitDirectory = regexp.MustCompile(`^gitdir: .*/worktrees/[^/]+\s*$`)

func isLinkedWorkTree(dir string) bool {
	name := slashpath.Join(dir, ".git")
	info, err := os.Lstat(name)
	if err != nil || !info.Mode().IsRegular() {
		return false
	}
	text, _ := userfile.Read(name, userfile.Config) // an unreadable file shows nothing
	return linkedGitDirectory.Match(text)
}
