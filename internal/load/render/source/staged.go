package source

import (
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
)

// Staged has edits of the files on disk that are not written yet. A nil value has none.
type Staged struct {
	files    map[string][]byte
	children map[string][]string // the names in each directory that lead to a staged file
	dirs     directories
}

// NewStaged takes the new content of each file by its RealPath. Nil content deletes the file.
func NewStaged(files map[string][]byte) *Staged {
	s := &Staged{files: files, children: map[string][]string{}}
	for name := range files {
		for ; name != slashpath.Dir(name); name = slashpath.Dir(name) {
			isKnown := s.children[slashpath.Dir(name)] != nil
			s.children[slashpath.Dir(name)] = append(s.children[slashpath.Dir(name)], path.Base(name))
			if isKnown {
				break
			}
		}
	}
	return s
}

// RealPath returns the absolute path of a file on disk, with slashes and without links. The file and its directory need not exist.
func RealPath(name string) string { return resolveParents(name, realPath) }

func (s *Staged) realPath(name string) string { return resolveParents(name, s.dirs.realPath) }

func resolveParents(name string, resolve func(string) string) string {
	resolved := resolve(name)
	if resolved == slashpath.Dir(resolved) || exists(resolved) {
		return resolved
	}
	return slashpath.Join(resolveParents(slashpath.Dir(resolved), resolve), path.Base(resolved))
}

// With returns the same path in a view of the disk that has the staged edits.
func (p Path) With(staged *Staged) Path {
	repo := *p.repo
	repo.staged = staged
	return Path{&repo, p.abs}
}

// content returns nil unless the file is staged.
func (s *Staged) content(name string) []byte {
	if s == nil {
		return nil
	}
	return slices.Clone(s.files[s.realPath(name)])
}

// stat returns neither a description nor an error if the disk has the answer.
func (s *Staged) stat(name string) (fs.FileInfo, error) {
	if s == nil {
		return nil, nil
	}
	name = s.realPath(name)
	content, isFile := s.files[name]
	switch {
	case isFile && content == nil:
		return nil, fs.ErrNotExist
	case isFile, s.children[name] != nil && !exists(name):
		return stagedInfo{name: path.Base(name), size: int64(len(content)), isDir: !isFile}, nil
	}
	return nil, nil
}

// list applies the edits to the result of reading a directory.
func (s *Staged) list(dir string, entries []fs.DirEntry, err error) ([]fs.DirEntry, error) {
	if s == nil {
		return entries, err
	}
	dir = s.realPath(dir)
	if s.children[dir] == nil || err != nil && exists(dir) {
		return entries, err
	}
	byName := map[string]fs.DirEntry{}
	for _, entry := range entries {
		byName[entry.Name()] = entry
	}
	for _, name := range s.children[dir] {
		switch info, err := s.stat(slashpath.Join(dir, name)); {
		case err != nil:
			delete(byName, name)
		case info != nil:
			byName[name] = fs.FileInfoToDirEntry(info)
		}
	}
	var merged []fs.DirEntry
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		merged = append(merged, byName[name])
	}
	return merged, nil
}

// Glob is filepath.Glob with the edits. It finds a new file only in a directory that exists.
func (s *Staged) Glob(pattern string) ([]string, error) {
	matches, err := slashpath.Glob(pattern)
	if s == nil || err != nil {
		return matches, err
	}
	dirs, _ := slashpath.Glob(slashpath.Dir(pattern)) // the pattern is valid
	for _, dir := range dirs {
		for _, name := range s.children[RealPath(dir)] {
			if isMatch, _ := filepath.Match(filepath.Base(pattern), name); isMatch {
				matches = append(matches, slashpath.Join(dir, name))
			}
		}
	}
	slices.Sort(matches)
	return slices.DeleteFunc(slices.Compact(matches), func(name string) bool {
		_, err := s.stat(name)
		return err != nil
	}), nil
}

type stagedInfo struct {
	name  string
	size  int64
	isDir bool
}

func (i stagedInfo) Name() string       { return i.name }
func (i stagedInfo) Size() int64        { return i.size }
func (i stagedInfo) ModTime() time.Time { return time.Time{} }
func (i stagedInfo) IsDir() bool        { return i.isDir }
func (i stagedInfo) Sys() any           { return nil }

func (i stagedInfo) Mode() fs.FileMode {
	if i.isDir {
		return fs.ModeDir | 0o755
	}
	return 0o644
}
