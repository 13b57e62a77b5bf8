// Package source gives the renderers access to a repository, on disk or in a Git revision, and splits its files
// into documents. A Path cannot read anything outside its repository, or in a Git directory,
// even through symbolic links.
package source

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

// ErrOutside is the error for a path that leaves the repository.
var ErrOutside = errors.New("the path points outside the repository")

// treeRoot is not "/", where cleaning a path would drop a leading "..".
const treeRoot = "/repository"

// Path is a file or directory of a repository. It does not have to exist.
type Path struct {
	repo *repository
	abs  string // absolute and clean, with slashes
}

type repository struct {
	tree       fs.FS // nil means the disk
	root       string
	git        bool
	unconfined bool
	hides      func(key string) bool // nil means no file
	hiddenErr  error
	ignored    *Ignored     // on disk; a Checkout has its own
	staged     *Staged      // on disk
	dirs       *directories // on disk
	// Paths are displayed relative to anchor, which the user typed as anchorName.
	anchor, anchorName string
}

// Open returns the path that the user named, in a tree or, if tree is nil, on disk. On disk, the repository is the
// enclosing Git work tree. Without one, it is the current directory if that contains the path, or else the named directory.
func Open(tree fs.FS, name string) Path {
	if tree != nil {
		return Path{&repository{tree: tree, root: treeRoot, git: true, anchor: treeRoot, anchorName: "."}, slashpath.Join(treeRoot, name)}
	}
	dir, file := name, ""
	if info, err := os.Stat(name); err != nil || !info.IsDir() {
		dir, file = slashpath.Dir(name), filepath.Base(name)
	}
	anchor := realPath(dir)
	repo := &repository{root: anchor, anchor: anchor, anchorName: dir, dirs: &directories{}}
	if current := realPath("."); Contains(current, anchor) && current != "/" {
		repo.root = current
	}
	for at := anchor; !repo.git && at != "/"; at = slashpath.Dir(at) {
		if _, err := os.Lstat(slashpath.Join(at, ".git")); err == nil {
			repo.root, repo.git = at, true
		}
		if at == slashpath.Dir(at) { // the root of a Windows drive, which can be a checkout
			break
		}
	}
	return Path{repo, slashpath.Join(anchor, file)}
}

// realPath makes a name absolute and resolves its links as far as possible. Reading the path reports any error.
func realPath(name string) string {
	name = absolute(name)
	if resolved, err := slashpath.EvalSymlinks(name); err == nil {
		name = resolved
	}
	return slashpath.Clean(name)
}

// absolute keeps "..", which applies after links. Only Windows resolves it first, and has names such as /a and C:a.
func absolute(name string) string {
	if runtime.GOOS == "windows" {
		full, _ := slashpath.Abs(name) // reading the path reports any error
		return cmp.Or(full, name)
	}
	if filepath.IsAbs(name) {
		return name
	}
	current, err := os.Getwd()
	if err != nil {
		return name
	}
	return current + "/" + name
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return err == nil
}

// Contains reports whether a path is a directory or lies below it. Both must be in the form that RealPath returns.
func Contains(dir, name string) bool {
	rest, ok := strings.CutPrefix(name, strings.TrimSuffix(dir, "/"))
	return ok && (rest == "" || rest[0] == '/')
}

// IsZero reports whether the path is unset.
func (p Path) IsZero() bool { return p.repo == nil }

// InGit reports whether the repository is a Git work tree or revision.
func (p Path) InGit() bool { return p.repo.git }

// InTree reports whether the path is read from a tree instead of the disk.
func (p Path) InTree() bool { return p.repo.tree != nil }

// ConfinedOnlyInGit lifts the confinement if there is no Git repository, because the root is then only a guess.
func (p Path) ConfinedOnlyInGit() Path {
	repo := *p.repo
	repo.unconfined = !repo.git
	return Path{&repo, p.abs}
}

// Hiding returns the same path in a view of the repository that lacks some files. Directories stay visible.
func (p Path) Hiding(reason string, hides func(key string) bool) Path {
	repo := *p.repo
	repo.hides, repo.hiddenErr = hides, hiddenFile(reason)
	return Path{&repo, p.abs}
}

// Without returns the same path in a view of the disk that withholds the ignored files.
func (p Path) Without(ignored *Ignored) Path {
	repo := *p.repo
	repo.ignored = ignored
	return Path{&repo, p.abs}
}

func (p Path) private() privateFiles { return privateFiles{p.repo.root, p.repo.ignored, p.repo.dirs} }

// StandIn returns the text that replaces the content of a file, or an error if the file is private.
// A caller that reads from the disk by itself must call it first.
func (p Path) StandIn() ([]byte, error) {
	if p.repo.tree != nil {
		return nil, nil
	}
	standIn, err := p.private().standIn(p.Resolved().abs)
	if standIn == nil && err == nil {
		standIn = p.repo.staged.content(p.abs)
	}
	return standIn, err
}

type hiddenFile string

func (reason hiddenFile) Error() string        { return string(reason) }
func (reason hiddenFile) Is(target error) bool { return target == fs.ErrNotExist }

func (p Path) isHidden() bool {
	if p.repo.hides == nil || !p.repo.hides(p.abs) {
		return false
	}
	info, err := p.Hiding("", nil).Stat()
	return err == nil && !info.IsDir()
}

// Confined reports whether access is limited to the repository.
func (p Path) Confined() bool { return !p.repo.unconfined }

// Key identifies the path, however the user spelled it. It is absolute, with slashes.
func (p Path) Key() string { return p.abs }

// At returns the path of the same repository that has the given Key.
func (p Path) At(key string) Path { return Path{p.repo, slashpath.Clean(key)} }

// Root returns the root of the repository.
func (p Path) Root() Path { return p.At(p.repo.root) }

// Join appends a slash-separated name.
func (p Path) Join(name string) Path { return Path{p.repo, slashpath.Join(p.abs, name)} }

// Dir returns the parent directory.
func (p Path) Dir() Path { return Path{p.repo, slashpath.Dir(p.abs)} }

// Base returns the last element.
func (p Path) Base() string { return path.Base(p.abs) }

// Contains reports whether other is p or is below it.
func (p Path) Contains(other Path) bool { return Contains(p.abs, other.abs) }

// From returns the path relative to dir, with slashes.
func (p Path) From(dir Path) string {
	relative, err := slashpath.Rel(dir.abs, p.abs)
	if err != nil {
		return p.abs
	}
	return relative
}

// String returns the name to show to the user.
func (p Path) String() string {
	relative := p.From(p.At(p.repo.anchor))
	if p.repo.tree != nil {
		return relative
	}
	return slashpath.Join(p.repo.anchorName, relative)
}

// Resolved follows symbolic links on disk.
func (p Path) Resolved() Path {
	if p.repo.tree != nil {
		return p
	}
	return p.At(p.repo.dirs.realPath(p.abs))
}

// access runs an operation with the path's name in the tree or on disk. Trees confine their own links: see Checkout.
func access[T any](p Path, operation func(name string) (T, error)) (out T, err error) {
	switch resolved := p.Resolved(); {
	case p.Confined() && !p.Root().Contains(resolved):
		err = ErrOutside
	case p.isHidden():
		err = p.repo.hiddenErr
	case p.repo.tree != nil:
		out, err = operation(p.From(p.Root()))
	default:
		if err = p.private().check(resolved.abs); err == nil {
			out, err = operation(p.abs)
		}
	}
	// Each system and a revision word this differently, and a comparison lists each distinct message.
	if _, isSystemError := errors.AsType[syscall.Errno](err); isSystemError && userfile.IsMissing(err) {
		err = fs.ErrNotExist
	}
	if err != nil {
		err = &fs.PathError{Op: "cannot read", Path: p.String(), Err: Cause(err)}
	}
	return out, err
}

// Cause returns a file error without its operation and path.
func Cause(err error) error {
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		return pathErr.Err
	}
	return err
}

// Stat describes the file, following links.
func (p Path) Stat() (fs.FileInfo, error) {
	return access(p, func(name string) (fs.FileInfo, error) {
		if p.repo.tree != nil {
			return fs.Stat(p.repo.tree, name)
		}
		if info, err := p.repo.staged.stat(name); info != nil || err != nil {
			return info, err
		}
		return os.Stat(name)
	})
}

// IsDir reports whether the path is an accessible directory.
func (p Path) IsDir() bool {
	info, err := p.Stat()
	return err == nil && info.IsDir()
}

// IsFile reports whether the path is an accessible regular file.
func (p Path) IsFile() bool {
	info, err := p.Stat()
	return err == nil && info.Mode().IsRegular()
}

// IsMissing reports whether nothing exists at the path. It is false for a path that cannot be accessed.
func (p Path) IsMissing() bool {
	_, err := p.Stat()
	return errors.Is(err, fs.ErrNotExist)
}

// List returns the entries of a directory, sorted by name.
func (p Path) List() ([]fs.DirEntry, error) {
	entries, err := access(p, func(name string) ([]fs.DirEntry, error) {
		if p.repo.tree != nil {
			return fs.ReadDir(p.repo.tree, name)
		}
		entries, err := os.ReadDir(name)
		entries, err = p.repo.staged.list(name, entries, err)
		return p.private().filter(p.Resolved().abs, entries), err
	})
	if p.repo.hides != nil {
		entries = slices.DeleteFunc(slices.Clone(entries), func(e fs.DirEntry) bool { return p.Join(e.Name()).isHidden() })
	}
	return entries, err
}

// Walk calls visit for every entry below a directory, except .git. It enters a directory if visit returns true.
// It does not follow links to directories.
func (p Path) Walk(visit func(entry Path, isDir bool) bool) error {
	entries, err := p.List()
	for _, entry := range entries {
		if child := p.Join(entry.Name()); err == nil && entry.Name() != ".git" && visit(child, entry.IsDir()) && entry.IsDir() {
			err = child.Walk(visit)
		}
	}
	return err
}

// ReadRaw reads a regular file that might be binary.
func (p Path) ReadRaw(limit userfile.Limit) ([]byte, error) {
	return access(p, func(name string) ([]byte, error) {
		if standIn, err := p.StandIn(); standIn != nil || err != nil {
			return standIn, err
		}
		if p.repo.tree == nil {
			if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() { // a pipe might never end
				return nil, errors.New("not a file")
			}
		}
		return userfile.ReadRaw(p.repo.tree, name, limit)
	})
}

// Read reads a text file as UTF-8.
func (p Path) Read() ([]byte, error) {
	data, err := p.ReadRaw(userfile.Config)
	if err != nil {
		return nil, err
	}
	if data, err = userfile.Decode(data); err != nil {
		return nil, &fs.PathError{Op: "cannot read", Path: p.String(), Err: err}
	}
	return data, nil
}
