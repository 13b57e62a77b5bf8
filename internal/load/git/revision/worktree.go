package revision

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"iter"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitcache"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitcase"
)

// WorkTree opens the checked-out files, rooted at the repository's root. They have the names, line endings and symbolic links
// that a commit would have, so that every system reads the same files. Files that a sparse checkout
// omits are read from the index, because Git treats them as unchanged. The caller must close release.
func (r *Repo) WorkTree(ctx context.Context) (files fs.FS, release io.Closer, err error) {
	top, err := r.Top()
	if err != nil {
		return nil, nil, err
	}
	index, err := r.index(ctx)
	if err != nil {
		return nil, nil, err
	}
	root, err := os.OpenRoot(top)
	if err != nil {
		return nil, nil, err
	}
	w := &workTree{disk: root, omitted: r.newTree(ctx), staged: r.newTree(ctx)}
	w.omitted.addSkipped(index)
	if len(w.omitted.entries) > 1 && r.setting(ctx, "core.sparseCheckout") != "true" {
		w.omitted = r.newTree(ctx)
	}
	links := r.textLinks(ctx, index)
	tracked := gitcase.Open(ctx, top)
	if tracked != nil || len(links) > 0 {
		w.names = &diskNames{disk: root.FS(), tracked: tracked, textLinks: links}
	}
	w.endings = newLineEndings(ctx, r, sync.OnceValue(func() *Tree {
		for e := range indexEntries(index) {
			w.staged.add(e.name, e.mode, e.object)
		}
		return w.staged
	}))
	return w, w, nil
}

// textLinks returns the symbolic links that Git checks out as text files, which is the default on Windows.
func (r *Repo) textLinks(ctx context.Context, index string) map[string]bool {
	links := map[string]bool{}
	for e := range indexEntries(index) {
		if e.mode == linkMode {
			links[e.name] = true
		}
	}
	if len(links) > 0 && r.setting(ctx, "core.symlinks") != "false" {
		return nil
	}
	return links
}

// setting returns a value of Git's configuration, with a Boolean as "true" or "false". It is empty if the key is unset.
func (r *Repo) setting(ctx context.Context, key string) string {
	value, err := r.git(ctx, "config", "--bool", key)
	if err != nil {
		value, _ = r.git(ctx, "config", key)
	}
	return strings.TrimSpace(string(value))
}

// index lists the files of the index, each with a tag, a mode, an object and a stage.
func (r *Repo) index(ctx context.Context) (string, error) {
	list, err := r.git(ctx, "ls-files", "-z", "-t", "--stage", "--full-name", ":/")
	return string(list), err
}

type indexEntry struct {
	name, mode, object string
	isSkipped          bool // not checked out, if the checkout is sparse
}

// indexEntries reads the output of "git ls-files -z -t --stage".
func indexEntries(index string) iter.Seq[indexEntry] {
	return func(yield func(indexEntry) bool) {
		for line := range strings.SplitSeq(index, "\x00") {
			head, name, _ := strings.Cut(line, "\t")
			fields := strings.Fields(head) // tag, mode, object, stage
			if len(fields) == 4 && !yield(indexEntry{name, fields[1], fields[2], fields[0] == "S"}) {
				return
			}
		}
	}
}

// addSkipped adds the files that are not checked out, from the output of "git ls-files -z -t --stage".
func (t *Tree) addSkipped(index string) {
	for e := range indexEntries(index) {
		if e.isSkipped {
			t.add(e.name, e.mode, e.object)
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

// workTree is the file system that WorkTree returns.
type workTree struct {
	disk    *os.Root
	names   *diskNames // nil if the disk has Git's names and links
	endings *lineEndings
	omitted *Tree // the files that are not checked out
	staged  *Tree // filled when endings first needs it
}

func (w *workTree) locate(name string) (location, error) {
	if w.names == nil {
		return location{name, name}, nil
	}
	at, err := w.names.locate(name)
	if err != nil {
		return at, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	return at, nil
}

// OnDisk returns the path from the root that reading a name accesses.
func (w *workTree) OnDisk(name string) string {
	at, err := w.locate(name)
	if err != nil {
		return name
	}
	return at.onDisk
}

// readWorkTree reads from the disk, or else from the files that are not checked out.
func readWorkTree[T any](w *workTree, name string, read func(location) (T, error), readOmitted func(string) (T, error)) (out T, _ error) {
	at, err := w.locate(name)
	if err == nil {
		out, err = read(at)
	}
	if userfile.IsMissing(err) {
		return readOmitted(name)
	}
	return out, err
}

// once remembers an access for the rest of the command, because os.Root opens each element of a path.
func once[T any](w *workTree, operation, name string, read func() (value T, bytes int, err error)) (T, error) {
	return gitcache.File(w.omitted.ctx, gitcache.Access{Operation: operation, Root: w.disk.Name(), Name: name}, read)
}

func (w *workTree) Open(name string) (fs.File, error) { return open(w, name) }

func (w *workTree) Stat(name string) (fs.FileInfo, error) {
	return readWorkTree(w, name, func(at location) (fs.FileInfo, error) {
		return once(w, "stat", at.onDisk, func() (fs.FileInfo, int, error) {
			info, err := fs.Stat(w.disk.FS(), at.onDisk)
			return info, 0, err
		})
	}, w.omitted.Stat)
}

func (w *workTree) ReadFile(name string) ([]byte, error) {
	return readWorkTree(w, name, func(at location) ([]byte, error) {
		data, err := once(w, "read", at.onDisk, func() ([]byte, int, error) {
			data, err := fs.ReadFile(w.disk.FS(), at.onDisk)
			return data, len(data), err
		})
		return w.endings.asCommitted(at.inGit, slices.Clone(data)), err
	}, w.omitted.ReadFile)
}

func (w *workTree) ReadDir(name string) ([]fs.DirEntry, error) {
	return readWorkTree(w, name, func(at location) ([]fs.DirEntry, error) {
		entries, err := once(w, "list", name, func() ([]fs.DirEntry, int, error) {
			entries, err := w.readDisk(at)
			return entries, gitcache.EntryBytes * len(entries), err
		})
		more, _ := w.omitted.ReadDir(at.inGit) // fails if the directory is fully checked out
		entries = slices.Concat(entries, more)
		slices.SortStableFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
		return slices.CompactFunc(entries, func(a, b fs.DirEntry) bool { return a.Name() == b.Name() }), err
	}, w.omitted.ReadDir)
}

func (w *workTree) readDisk(dir location) ([]fs.DirEntry, error) {
	if w.names == nil {
		return fs.ReadDir(w.disk.FS(), dir.onDisk)
	}
	return w.names.readDir(dir)
}

func (w *workTree) Lstat(name string) (fs.FileInfo, error) { return fs.Lstat(w.disk.FS(), name) }
func (w *workTree) ReadLink(name string) (string, error)   { return fs.ReadLink(w.disk.FS(), name) }

func (w *workTree) Close() error {
	return errors.Join(w.disk.Close(), w.omitted.Close(), w.staged.Close())
}
