package gitignore

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"strings"
	"sync"

	"github.com/fluxcd/pkg/sourceignore"
	"github.com/fluxcd/pkg/sourceignore/gitignore"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitcache"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitcase"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitenv"
)

// WorkTree knows which paths of a working tree and its submodules are ignored. It lists the other paths,
// so a different spelling of an ignored file's name is ignored too. It is safe for concurrent use.
type WorkTree struct {
	dir   string
	files map[string]bool // includes links, submodules and nested repositories
	dirs  map[string]bool // the parents of files
	// tracked recognizes a tracked file whose name on disk has another case.
	tracked *gitcase.Names

	ctx    context.Context //nolint:containedctx // file systems call Ignores, and have no context
	nested sync.Map        // from a name in files to a func() *WorkTree
}

// Open lists the working tree whose root is dir. An untracked file also counts as ignored if the .gitignore files
// of an earlier revision match it, because a change can edit those files.
func Open(ctx context.Context, dir string, earlier fs.FS) (*WorkTree, error) {
	w, err := open(ctx, dir, os.Environ(), &rules{tree: earlier, byDir: map[string][]gitignore.Pattern{}})
	w.tracked = gitcase.Open(ctx, dir)
	return w, err
}

func open(ctx context.Context, dir string, env []string, earlier *rules) (*WorkTree, error) {
	w := &WorkTree{dir: dir, ctx: ctx, files: map[string]bool{}, dirs: map[string]bool{".": true}}
	out, err := gitcache.Get(ctx, "files of "+dir, func() ([]byte, error) {
		list := exec.CommandContext(ctx, "git", "ls-files", "-z", "-t", "--cached", "--others", "--exclude-standard")
		list.Dir = dir
		list.Env = env
		return list.Output()
	})
	if err != nil {
		return w, fmt.Errorf("cannot list the files of the working tree: git ls-files: %w", err)
	}
	for line := range strings.SplitSeq(string(out), "\x00") {
		status, name, found := strings.Cut(line, " ")
		if !found || status == "?" && earlier.match(name) {
			continue
		}
		name = path.Clean(name)
		w.files[name] = true
		for parent := path.Dir(name); !w.dirs[parent]; parent = path.Dir(parent) {
			w.dirs[parent] = true
		}
	}
	return w, nil
}

// Ignores reports whether a file, or every file in a directory, is ignored or missing. The name is a clean path from the root.
// It is false for a path below a symbolic link that is not ignored.
func (w *WorkTree) Ignores(name string) bool { return w.omits(name) && w.omits(w.tracked.InGit(name)) }

func (w *WorkTree) omits(name string) bool {
	if w.files[name] || w.dirs[name] {
		return false
	}
	for parent := path.Dir(name); !w.dirs[parent]; parent = path.Dir(parent) {
		if w.files[parent] {
			return w.ignoresBelow(parent, strings.TrimPrefix(name, parent+"/"))
		}
	}
	return true
}

func (w *WorkTree) ignoresBelow(parent, name string) bool {
	dir := slashpath.Join(w.dir, parent)
	if info, err := os.Lstat(dir); err != nil || !info.IsDir() {
		return false
	}
	list, _ := w.nested.LoadOrStore(parent, sync.OnceValue(func() *WorkTree {
		nested, _ := open(w.ctx, dir, gitenv.WithoutRepository(os.Environ()), nil) // after an error, every file counts as ignored
		return nested
	}))
	return list.(func() *WorkTree)().Ignores(name)
}

// rules are the .gitignore files of a revision. A nil value matches nothing.
type rules struct {
	tree  fs.FS
	byDir map[string][]gitignore.Pattern
}

// match takes a name from "git ls-files", in which a nested repository ends with a slash.
func (r *rules) match(name string) bool {
	if r == nil {
		return false
	}
	elements := strings.Split(path.Clean(name), "/")
	var patterns []gitignore.Pattern
	for i := range elements {
		dir := path.Join(elements[:i]...)
		if _, known := r.byDir[dir]; !known {
			text, _ := userfile.ReadFS(r.tree, path.Join(dir, ".gitignore"), userfile.Config) // usually missing
			r.byDir[dir] = sourceignore.ReadPatterns(strings.NewReader(string(text)), elements[:i])
		}
		patterns = append(patterns, r.byDir[dir]...)
	}
	return gitignore.NewMatcher(patterns).Match(elements, strings.HasSuffix(name, "/"))
}

// Matches reports whether the .gitignore files of a tree match a path, which does not have to exist.
func Matches(tree fs.FS, name string) bool {
	return (&rules{tree: tree, byDir: map[string][]gitignore.Pattern{}}).match(name)
}
