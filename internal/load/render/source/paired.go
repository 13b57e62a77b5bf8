package source

import (
	"bytes"
	"io/fs"
	"slices"
	"sync/atomic"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

// PairedTree reads one revision of a repository, and records whether another revision would have given different results.
type PairedTree struct {
	tree, other fs.FS
	submodules  []string
	differs     atomic.Bool
}

// Pair returns a view of tree. Reading a submodule counts as a difference, because the trees do not show its commit.
func Pair(tree, other fs.FS, submodules []string) *PairedTree {
	return &PairedTree{tree: tree, other: other, submodules: submodules}
}

// Same reports whether everything that was read so far is equal in both revisions.
func (p *PairedTree) Same() bool { return !p.differs.Load() }

// Sides returns both revisions. Reading them records nothing.
func (p *PairedTree) Sides() []fs.FS { return []fs.FS{p.tree, p.other} }

func readPaired[T any](p *PairedTree, name string, read func(fs.FS, string) (T, error), equal func(a, b T) bool) (T, error) {
	value, err := read(p.tree, name)
	if !p.Same() {
		return value, err
	}
	other, otherErr := read(p.other, name)
	same := err == nil && otherErr == nil && equal(value, other) || userfile.IsMissing(err) && userfile.IsMissing(otherErr)
	if !same || slices.ContainsFunc(p.submodules, func(dir string) bool { return Contains(dir, name) }) {
		p.differs.Store(true)
	}
	return value, err
}

// Open implements fs.FS. An open file is not compared, so it counts as a difference.
func (p *PairedTree) Open(name string) (fs.File, error) {
	p.differs.Store(true)
	return p.tree.Open(name)
}

// Stat implements fs.StatFS.
func (p *PairedTree) Stat(name string) (fs.FileInfo, error) {
	return readPaired(p, name, fs.Stat, func(a, b fs.FileInfo) bool { return a.Mode().Type() == b.Mode().Type() })
}

// ReadFile implements fs.ReadFileFS.
func (p *PairedTree) ReadFile(name string) ([]byte, error) {
	read := func(tree fs.FS, name string) ([]byte, error) { return userfile.ReadRaw(tree, name, userfile.Data) }
	return readPaired(p, name, read, bytes.Equal)
}

// ReadDir implements fs.ReadDirFS.
func (p *PairedTree) ReadDir(name string) ([]fs.DirEntry, error) {
	read := func(tree fs.FS, name string) ([]fs.DirEntry, error) {
		entries, err := fs.ReadDir(tree, name)
		return slices.DeleteFunc(slices.Clone(entries), func(e fs.DirEntry) bool { return e.Name() == ".git" }), err
	}
	return readPaired(p, name, read, func(a, b []fs.DirEntry) bool {
		return slices.EqualFunc(a, b, func(x, y fs.DirEntry) bool { return x.Name() == y.Name() && x.Type() == y.Type() })
	})
}
