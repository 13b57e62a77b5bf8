package revision

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// WorkTree opens the checked-out files, rooted at the repository's root. Files that a sparse checkout
// omits are read from the index, because Git treats them as unchanged. The caller must close release.
func (r *Repo) WorkTree(ctx context.Context) (files fs.FS, release io.Closer, err error) {
	top, err := r.Top(ctx)
	if err != nil {
		return nil, nil, err
	}
	index, err := r.index(ctx)
	if err != nil {
		return nil, nil, err
	}
	omitted := r.newTree(ctx)
	omitted.addSkipped(index)
	root, err := os.OpenRoot(top)
	if err != nil {
		return nil, nil, err
	}
	if len(omitted.entries) == 1 || !r.isSparse(ctx) {
		return root.FS(), root, nil
	}
	tree := &sparseTree{root, omitted}
	return tree, tree, nil
}

func (r *Repo) isSparse(ctx context.Context) bool {
	sparse, _ := r.git(ctx, "config", "--bool", "core.sparseCheckout") // fails if unset
	return string(sparse) == "true\n"
}

// index lists the files of the index, each with a tag, a mode, an object and a stage.
func (r *Repo) index(ctx context.Context) (string, error) {
	list, err := r.git(ctx, "ls-files", "-z", "-t", "--stage", "--full-name", ":/")
	return string(list), err
}

// addSkipped adds the files that are not checked out, from the output of "git ls-files -z -t --stage".
func (t *Tree) addSkipped(index string) {
	for line := range strings.SplitSeq(index, "\x00") {
		head, name, _ := strings.Cut(line, "\t")
		if fields := strings.Fields(head); len(fields) == 4 && fields[0] == "S" { // tag, mode, object, stage
			t.add(name, fields[1], fields[2])
		}
	}
}

// Modified reports whether a tracked file or directory in the working tree differs from a revision.
func (r *Repo) Modified(ctx context.Context, rev, name string) bool {
	commit, err := r.commit(ctx, rev)
	if err != nil {
		return false
	}
	changed, _ := r.git(ctx, "diff", "--name-only", "--no-renames", commit, "--", name) // fails outside the repository
	return len(changed) > 0
}

// sparseTree is the working tree together with the files that are not checked out.
type sparseTree struct {
	disk    *os.Root
	omitted *Tree
}

func (s *sparseTree) Open(name string) (fs.File, error) {
	file, err := s.disk.FS().Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return s.omitted.Open(name)
	}
	return file, err
}

func (s *sparseTree) Stat(name string) (fs.FileInfo, error) {
	info, err := fs.Stat(s.disk.FS(), name)
	if errors.Is(err, fs.ErrNotExist) {
		return s.omitted.Stat(name)
	}
	return info, err
}

func (s *sparseTree) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(s.disk.FS(), name)
	if errors.Is(err, fs.ErrNotExist) {
		return s.omitted.ReadDir(name)
	}
	more, _ := s.omitted.ReadDir(name) // fails if the directory is fully checked out
	entries = append(entries, more...)
	slices.SortStableFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return slices.CompactFunc(entries, func(a, b fs.DirEntry) bool { return a.Name() == b.Name() }), err
}

func (s *sparseTree) Close() error { return errors.Join(s.disk.Close(), s.omitted.Close()) }
