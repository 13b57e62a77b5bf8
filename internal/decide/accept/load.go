package accept

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/git/revision"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
)

// Load reads the files of a directory that count in a comparison. base and head are Git revisions, or empty.
//
// With a base revision, only the entries that the head adds count, or all entries of a file with a new reason.
// A head revision cannot have a file that --accept has just written, so the uncommitted files on disk count as well.
//
// Without a base revision, an entry counts only with the edits that its file records. If a file records none, it counts
// until it is committed.
func Load(ctx context.Context, dir, base, head string, scope Scope) ([]*File, error) {
	var replaced contents
	current, err := readDisk(dir)
	if err != nil {
		return nil, err
	}
	inRepository := ""
	if scope.BaseDir == "" && (base != "" || len(current) > 0) {
		inRepository = input.NewPlaces(ctx).At(result.Source{File: dir}).File
	}
	hasBase := scope.BaseDir != "" || base != "" && inRepository != ""
	var uncommitted contents // nil if Git does not know the files
	switch {
	case scope.BaseDir != "":
		var before contents
		before, err = readDisk(scope.BaseDir)
		current, replaced = current.since(before), before.since(current)
	case hasBase:
		current, replaced, err = changedFiles(ctx, inRepository, base, head, current)
	case inRepository != "":
		uncommitted, _, err = changedFiles(ctx, inRepository, "HEAD", "", current)
	}
	if err != nil {
		return nil, err
	}
	var files, merged []*File
	for name, text := range replaced {
		if old, err := Parse(name, []byte(text)); err == nil && scope.partOf(old) != nil {
			merged = append(merged, scope.partOf(old))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(current)) {
		shown := slashpath.Join(dir, name)
		if current[name] == notRegular {
			return nil, fmt.Errorf("%s: an accepted change must be a regular file, not a link", shown)
		}
		f, err := Parse(shown, []byte(current[name]))
		if err != nil {
			return nil, err
		}
		isCommitted := uncommitted != nil && uncommitted[name] == ""
		f.needsEdit = !hasBase && (len(f.Edits) > 0 || isCommitted)
		for _, old := range merged {
			if old.Reason == f.Reason {
				f.subtract(old)
			}
		}
		f.shared = scope.HasSiblings && len(f.Environments) != 1
		if part := scope.partOf(f); part != nil {
			files = append(files, part)
		}
	}
	return files, nil
}

// contents are the texts of files, by their slash-separated path in the directory.
type contents map[string]string

// notRegular replaces the text of a symbolic link, which could lead outside the repository, or of a special file.
const notRegular = "\x00"

// changedFiles returns the files that the change adds or edits, and the base's version of those that it edits or removes.
func changedFiles(ctx context.Context, dir, base, head string, disk contents) (changed, replaced contents, err error) {
	repo, err := revision.Open(ctx, ".")
	if err != nil {
		return nil, nil, nil //nolint:nilerr // reading the manifests reports the error with more context
	}
	versions := map[string]contents{"": disk}
	for _, rev := range []string{base, head, "HEAD"} {
		if versions[rev] != nil || head == "" && rev != base {
			continue
		}
		tree, err := repo.Tree(ctx, rev)
		if err != nil {
			return nil, nil, nil //nolint:nilerr // as above
		}
		versions[rev], err = read(tree, dir)
		if err = errors.Join(err, tree.Close()); err != nil {
			return nil, nil, fmt.Errorf("revision %s: %w", rev, err)
		}
	}
	after := maps.Clone(versions[head])
	if head != "" {
		maps.Copy(after, disk.since(versions["HEAD"]))
	}
	return after.since(versions[base]), versions[base].since(after), nil
}

// since returns the files that were added or edited. Renaming a file is neither.
func (c contents) since(before contents) contents {
	removed := map[string]bool{}
	for name, text := range before {
		if _, kept := c[name]; !kept {
			removed[text] = true
		}
	}
	changed := contents{}
	for name, text := range c {
		if old, existed := before[name]; (!existed || old != text) && !removed[text] {
			changed[name] = text
		}
	}
	return changed
}

func readDisk(dir string) (contents, error) {
	if info, err := os.Stat(dir); err == nil && !info.IsDir() {
		return nil, fmt.Errorf("%s: not a directory", dir)
	}
	files, err := read(os.DirFS(dir), ".")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	return files, nil
}

// read returns the YAML and JSON files in and below a directory, which does not have to exist.
func read(tree fs.FS, dir string) (contents, error) {
	files := contents{}
	err := fs.WalkDir(tree, dir, func(name string, entry fs.DirEntry, err error) error {
		switch {
		case name == dir && errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil, name == dir, entry.IsDir(), !slices.Contains([]string{".yaml", ".yml", ".json"}, path.Ext(name)):
			return err
		}
		text := []byte(notRegular)
		if entry.Type().IsRegular() {
			text, err = userfile.ReadFS(tree, name, userfile.Config)
		}
		if dir != "." {
			name = name[len(dir)+1:]
		}
		files[name] = string(text)
		return err
	})
	return files, err
}
