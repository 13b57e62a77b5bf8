package revision

import (
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitcase"
)

// diskNames finds the files of a checkout by their names in Git, if the disk ignores case or lacks symbolic links.
// As in a revision, no other spelling exists.
type diskNames struct {
	disk      fs.FS
	tracked   *gitcase.Names
	textLinks map[string]bool // the links that Git checks out as files that contain the target

	listings sync.Map // from a location to its map[string]diskEntry
}

// location is one file's path in Git and on disk.
type location struct{ inGit, onDisk string }

// diskEntry is a directory entry with Git's name and type.
type diskEntry struct {
	fs.DirEntry
	location
	isTextLink bool
}

func (e diskEntry) Name() string { return path.Base(e.inGit) }

func (e diskEntry) Type() fs.FileMode {
	if e.isTextLink {
		return fs.ModeSymlink
	}
	return e.DirEntry.Type()
}

// locate follows links.
func (d *diskNames) locate(name string) (location, error) {
	if !fs.ValidPath(name) {
		return location{}, fs.ErrInvalid
	}
	for range maxLinks {
		at, next, err := d.descend(name)
		if next == "" {
			return at, err
		}
		name = next
	}
	return location{}, errors.New("too many symbolic links")
}

// descend stops at the first link, and returns the name that replaces the whole path.
func (d *diskNames) descend(name string) (at location, next string, err error) {
	at = location{".", "."}
	for rest := name; rest != "" && rest != "."; {
		var element string
		element, rest, _ = strings.Cut(rest, "/")
		entries, err := d.list(at)
		if err != nil {
			return at, "", err
		}
		child, exists := entries[element]
		if !exists {
			return at, "", fs.ErrNotExist
		}
		if child.Type()&fs.ModeSymlink != 0 {
			next, err = d.follow(child, rest)
			return at, next, err
		}
		at = child.location
	}
	return at, "", nil
}

func (d *diskNames) follow(link diskEntry, rest string) (string, error) {
	target, err := d.target(link)
	if err != nil {
		return "", err
	}
	return followLink(link.inGit, target, rest)
}

func (d *diskNames) target(link diskEntry) (string, error) {
	if link.isTextLink {
		text, err := fs.ReadFile(d.disk, link.onDisk)
		return string(text), err
	}
	target, err := fs.ReadLink(d.disk, link.onDisk)
	return slashpath.From(target), err
}

// list returns the entries of a directory by their names in Git.
func (d *diskNames) list(dir location) (map[string]diskEntry, error) {
	if known, found := d.listings.Load(dir); found {
		return known.(map[string]diskEntry), nil
	}
	entries, err := fs.ReadDir(d.disk, dir.onDisk)
	if err != nil {
		return nil, err
	}
	onDisk := map[string]bool{}
	for _, entry := range entries {
		onDisk[entry.Name()] = true
	}
	listing := map[string]diskEntry{}
	for _, entry := range entries {
		for _, name := range d.namesOf(dir, entry.Name(), onDisk) {
			at := location{name, path.Join(dir.onDisk, entry.Name())}
			listing[path.Base(name)] = diskEntry{entry, at, d.textLinks[name] && entry.Type().IsRegular()}
		}
	}
	d.listings.Store(dir, listing)
	return listing, nil
}

// namesOf returns the paths that an entry on disk has in a directory of Git.
// One directory on disk can stand for several in Git. Its untracked files belong to only one of them.
func (d *diskNames) namesOf(dir location, element string, onDisk map[string]bool) []string {
	name := path.Join(dir.inGit, element)
	spellings := slices.DeleteFunc(slices.Clone(d.tracked.Spellings(name)), func(spelling string) bool {
		return path.Base(spelling) != element && onDisk[path.Base(spelling)] // the disk distinguishes case after all
	})
	hasUntracked := dir.inGit == dir.onDisk || dir.inGit == d.tracked.InGit(dir.onDisk)
	if len(spellings) == 0 && hasUntracked {
		return []string{name}
	}
	return slices.DeleteFunc(spellings, func(spelling string) bool { return path.Dir(spelling) != dir.inGit })
}

func (d *diskNames) readDir(dir location) (entries []fs.DirEntry, err error) {
	listing, err := d.list(dir)
	for _, name := range slices.Sorted(maps.Keys(listing)) {
		entries = append(entries, listing[name])
	}
	return entries, err
}
