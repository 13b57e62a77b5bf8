package source

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
)

// ErrGitDirectory is the error for a path that leads to Git's own files. Their configuration can contain a token.
var ErrGitDirectory = errors.New("the path points into a Git directory")

// privateFiles decides which files of a repository on disk are not part of the project. Its methods take paths without links.
type privateFiles struct {
	root    string
	ignored *Ignored // can be nil
	dirs    *directories
}

// check returns an error if the path must not be accessed in any way.
func (p privateFiles) check(name string) error {
	isGit := func(at string) bool { return strings.EqualFold(path.Base(at), ".git") }
	switch {
	case p.anyBelowRoot(name, isGit):
		return ErrGitDirectory
	case p.ignored.hides(name):
		return errIgnored
	case p.ignored.hidesDirectory(name):
		return fs.ErrNotExist
	}
	return nil
}

// standIn returns the text that replaces a file's content, or nil if the file itself can be read.
func (p privateFiles) standIn(name string) ([]byte, error) {
	if p.anyBelowRoot(slashpath.Dir(name), p.dirs.hasGitLayout) {
		return nil, ErrGitDirectory
	}
	return p.ignored.standIn(name), p.check(name)
}

func (p privateFiles) filter(dir string, entries []fs.DirEntry) []fs.DirEntry {
	return slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return p.ignored.hidesEntry(dir, e) })
}

// anyBelowRoot tests a path and its parents. It stops at the root, because a worktree can be inside a Git directory.
func (p privateFiles) anyBelowRoot(name string, test func(string) bool) bool {
	for at := name; !Contains(at, p.root) && at != slashpath.Dir(at); at = slashpath.Dir(at) {
		if test(at) {
			return true
		}
	}
	return false
}

// hasGitLayout recognizes a Git directory with another name than .git, such as a bare clone (gitrepository-layout(5)).
func hasGitLayout(dir string) bool {
	has := func(name string) bool {
		_, err := os.Lstat(slashpath.Join(dir, name))
		return err == nil
	}
	return has("HEAD") && has("objects") && has("refs")
}

// Checkout returns a view of the files in dir without its Git directories. If ignored is not nil, the view lacks those files too.
func Checkout(files fs.FS, dir string, ignored *Ignored) fs.FS {
	return &checkout{files, privateFiles{realPath(dir), ignored, &directories{}}}
}

type checkout struct {
	files   fs.FS
	private privateFiles
}

// respelled is a working tree whose names can differ from those on disk.
type respelled interface{ OnDisk(name string) string }

func (c *checkout) resolve(name string) string {
	if files, ok := c.files.(respelled); ok {
		name = files.OnDisk(name)
	}
	return c.private.dirs.realPath(slashpath.Join(c.private.root, name))
}

func (c *checkout) Open(name string) (fs.File, error) {
	standIn, err := c.private.standIn(c.resolve(name))
	if standIn != nil {
		err = errIgnored
	}
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	return c.files.Open(name)
}

func (c *checkout) ReadFile(name string) ([]byte, error) {
	switch standIn, err := c.private.standIn(c.resolve(name)); {
	case err != nil:
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	case standIn != nil:
		return standIn, nil
	}
	return fs.ReadFile(c.files, name)
}

func (c *checkout) Stat(name string) (fs.FileInfo, error) {
	if err := c.private.check(c.resolve(name)); err != nil {
		return nil, &fs.PathError{Op: "stat", Path: name, Err: err}
	}
	return fs.Stat(c.files, name)
}

func (c *checkout) ReadDir(name string) ([]fs.DirEntry, error) {
	dir := c.resolve(name)
	if err := c.private.check(dir); err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	entries, err := fs.ReadDir(c.files, name)
	return c.private.filter(dir, entries), err
}

func (c *checkout) Lstat(name string) (fs.FileInfo, error) { return fs.Lstat(c.files, name) }
func (c *checkout) ReadLink(name string) (string, error)   { return fs.ReadLink(c.files, name) }
