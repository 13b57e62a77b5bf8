package source

import (
	"io/fs"
	"os"
	"path"
	"runtime"
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

// directories remembers what each access to a file must know about the directories above it.
// A command does not replace a directory with a link, or turn it into a Git directory.
type directories struct {
	real      sync.Map // from an existing directory to its realPath
	gitLayout sync.Map // from a directory to the result of hasGitLayout
}

// realPath is like the function of that name, but usually needs one system call instead of one for each element.
func (d *directories) realPath(name string) string {
	// Windows also corrects the case and the short form of each element.
	if runtime.GOOS == "windows" || !path.IsAbs(name) || name != path.Clean(name) {
		return realPath(name)
	}
	info, err := os.Lstat(name)
	switch {
	case userfile.IsMissing(err):
		return name
	case err != nil, info.Mode()&fs.ModeSymlink != 0:
		return realPath(name)
	}
	return slashpath.Join(remember(&d.real, slashpath.Dir(name), realPath), path.Base(name))
}

func (d *directories) hasGitLayout(dir string) bool { return remember(&d.gitLayout, dir, hasGitLayout) }

func remember[T any](known *sync.Map, dir string, find func(string) T) T {
	value, isKnown := known.Load(dir)
	if !isKnown {
		value = find(dir)
		known.Store(dir, value)
	}
	return value.(T)
}
