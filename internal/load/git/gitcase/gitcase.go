// Package gitcase matches the names on a disk that ignores case with the names that Git tracks.
// They differ after a commit renames a directory only in case, if an ignored file keeps the old directory in place.
package gitcase

import (
	"context"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/mesh-audit/mesh-audit/internal/load/git/gitcache"
)

// Names are the tracked files and directories of a working tree, from its root. A nil value distinguishes case.
type Names struct {
	top       string
	spellings map[string][]string // by folded name
}

// Open returns nil unless the repository whose root is top sets core.ignoreCase.
func Open(ctx context.Context, top string) *Names {
	if top == "" || git(ctx, top, "config", "--bool", "core.ignoreCase") != "true\n" {
		return nil
	}
	n := &Names{top: top, spellings: map[string][]string{}}
	for name := range strings.SplitSeq(git(ctx, top, "ls-files", "-z"), "\x00") {
		for name = path.Clean(name); name != "."; name = path.Dir(name) {
			key := fold(name)
			if slices.Contains(n.spellings[key], name) {
				break
			}
			n.spellings[key] = append(n.spellings[key], name)
		}
	}
	return n
}

func git(ctx context.Context, dir string, args ...string) string {
	out, _ := gitcache.Get(ctx, args[0]+" for gitcase in "+dir, func() ([]byte, error) { // "git config" fails if the key is unset
		cmd := exec.CommandContext(ctx, "git", args...)
		cmd.Dir = dir
		return cmd.Output()
	})
	return string(out)
}

// fold also composes accented letters, which macOS can store decomposed.
func fold(name string) string { return strings.ToLower(norm.NFC.String(name)) }

// Spellings returns the tracked paths that are the same as a name on this disk. A commit from Linux can have several.
func (n *Names) Spellings(name string) []string {
	if n == nil {
		return nil
	}
	return n.spellings[fold(name)]
}

// InGit returns a clean path with Git's spelling of its tracked part.
func (n *Names) InGit(name string) string {
	spellings := n.Spellings(name)
	switch {
	case n == nil, name == path.Dir(name), slices.Contains(spellings, name):
		return name
	case len(spellings) > 0:
		return spellings[0]
	}
	return path.Join(n.InGit(path.Dir(name)), path.Base(name))
}

// FromDisk is InGit for a path or pattern that has the disk's spelling. It keeps any other spelling, which would also fail on Linux.
func (n *Names) FromDisk(name string) string {
	for at := name; at != path.Dir(at); at = path.Dir(at) {
		if path.Base(at) != path.Base(n.InGit(at)) && !n.isListed(at) {
			return name
		}
	}
	return n.InGit(name)
}

func (n *Names) isListed(name string) bool {
	entries, _ := fs.ReadDir(os.DirFS(n.top), path.Dir(name)) // a missing directory lists nothing
	return slices.ContainsFunc(entries, func(entry fs.DirEntry) bool { return entry.Name() == path.Base(name) })
}
