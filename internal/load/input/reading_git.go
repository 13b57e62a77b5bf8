package input

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitcase"
	"github.com/mesh-audit/mesh-audit/internal/load/git/revision"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// repository is the current one, opened when the first revision is read.
type repository struct {
	*revision.Repo
	top    string // directory of the work tree; empty: bare
	opened []io.Closer
	names  *gitcase.Names
}

// spellingIn returns the name that a path from the root has in a tree. The user might have typed the disk's spelling instead of Git's.
func (r *repository) spellingIn(tree fs.FS, name string) string {
	tracked := r.names.FromDisk(name)
	if tracked == name || !source.Open(tree, name).IsMissing() {
		return name
	}
	return tracked
}

func (c *comparison) close() {
	if c.repo == nil {
		return
	}
	for _, o := range c.repo.opened {
		_ = o.Close() // all that was needed was read
	}
}

// isBareRef reports whether a path is git's own file of a bare repository that is
// the current directory, such as HEAD: there, the revision is meant.
func (c *comparison) isBareRef(ctx context.Context, value string) bool {
	if !c.Files() || !strings.HasSuffix(value, "HEAD") {
		return false
	}
	err := c.open(ctx)
	return err == nil && c.repo.top == ""
}

func (c *comparison) readRevision(ctx context.Context, value, what string) (*reading, error) {
	if !c.Files() {
		return nil, misuse("%s %q is not a file or directory. If it is a Git revision, "+
			"specify the paths to compare with -f or -k, or a command with --render", what, value)
	}
	if slices.Contains(c.Filenames, load.Stdin) {
		return nil, misuse("standard input (-f -) cannot be read from a Git revision")
	}
	r, err := c.openRevision(ctx, value, what)
	if err != nil {
		return nil, err
	}
	if what == "--head" {
		r.tree = c.Rendering.Staged.Over(r.tree, c.repo.top)
	}
	return c.readTree(ctx, r)
}

func (c *comparison) openRevision(ctx context.Context, value, what string) (*reading, error) {
	rev := strings.TrimPrefix(value, "git:")
	if err := c.open(ctx); err != nil {
		return nil, fmt.Errorf("%s %q does not exist as a path, and cannot be read as a Git revision: %w", what, value, err)
	}
	tree, err := c.repo.Tree(ctx, rev)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	c.repo.opened = append(c.repo.opened, tree)
	return &reading{label: "git:" + rev, tree: tree, revision: rev, submodules: tree.Submodules()}, nil
}

// readTree reads the names of -f and -k in the reading's tree. Those that stand
// for nothing there are missing: files may have come, gone or moved.
func (c *comparison) readTree(ctx context.Context, r *reading) (*reading, error) {
	from := c.Options
	own := &c.Options.Options
	isBase := c.baseRead == nil || c.baseRead.label == "" && c.Base != ""
	if isBase && c.BaseInput != nil {
		own = c.BaseInput
	}
	from.Tree, from.MayBeMissing, from.Recursive = r.tree, true, own.Recursive
	if isBase {
		from.Tree = c.pairedWithHead(ctx, r)
	}
	typed := map[string]string{}
	translate := func(name string) (string, error) {
		inside, err := c.inRepository(name)
		inside = c.repo.spellingIn(r.tree, inside)
		typed[inside] = name
		return inside, err
	}
	from.Filenames = nil
	for _, name := range own.Filenames {
		inside, err := translate(name)
		if err != nil {
			return nil, err
		}
		from.Filenames = append(from.Filenames, inside)
	}
	from.Kustomize, from.Kustomizations = "", nil
	for _, name := range own.AllKustomizations() {
		inside, err := translate(name)
		if err != nil {
			return nil, err
		}
		from.Kustomizations = append(from.Kustomizations, inside)
	}
	var err error
	from.Rendering, err = c.renderingInTree(&own.Rendering)
	if err != nil {
		return nil, err
	}
	for i, name := range from.Rendering.Values {
		from.Rendering.Values[i] = c.repo.spellingIn(r.tree, name)
	}
	from.Rendering.Generator.Revision = r.revision
	from.Rendering.MayBeBroken = isBase
	from.Rendering.HasHead = isBase && c.readsHeadFromTree()
	if !isBase && from.Rendering.Base == nil {
		from.Rendering.BaseDirectory = c.baseRead.summary()
	}
	from.Rendering.Submodules = r.submodules
	from.Rendering.ChangedFiles = c.changedFiles(ctx)
	if !isBase {
		c.found.ChangedFiles = from.Rendering.ChangedFiles
	}
	from.Rendering.Downloads, from.Rendering.CacheDir = c.Rendering.Downloads, c.Rendering.CacheDir
	c.shareHosts(&from.Rendering, isBase)
	from.Cache = c.cache
	r.files, err = from.load(ctx)
	if err != nil {
		return nil, c.fromCurrentDirectory(err)
	}
	if base := c.baseRead; base != nil && base.files != nil {
		pairRevisions(base.files, r.files, func(name string) bool {
			return base.tree != nil && c.repo.Unchanged(ctx, base.revision, r.revision, name)
		})
	}
	for _, inside := range r.files.Missing {
		r.missing = append(r.missing, typed[inside])
	}
	return r, nil
}

// readsHeadFromTree is false if the head is a directory, a stored file or a cluster.
func (c *comparison) readsHeadFromTree() bool {
	_, head := c.Revisions()
	return c.Head == "" || head != "" || c.Rendering.HeadIsCheckout
}

func (c *comparison) open(ctx context.Context) error {
	if c.repo != nil {
		return nil
	}
	repo, err := revision.Open(ctx, ".")
	if err != nil {
		return err
	}
	c.repo = &repository{Repo: repo}
	c.repo.top, _ = repo.Top() // none in a bare repository
	c.repo.names = gitcase.Open(ctx, c.repo.top)
	return nil
}

// inRepository is the path of a name from the repository's root.
func (c *comparison) inRepository(name string) (string, error) {
	inside, ok := (&Places{c.repo.top, c.repo.Prefix}).inside(name)
	if !ok {
		return "", misuse("%s is not in the git repository. To include the manifests of another repository, use --on PATH", name)
	}
	return inside, nil
}

// readWorkTree reads -f and -k from the disk. Beside a revision, they are read
// as those of the revision are: from the repository's root, and not out of it.
func (c *comparison) readWorkTree(ctx context.Context) (*reading, error) {
	if c.repo != nil {
		if c.repo.top == "" {
			return nil, misuse("this Git repository is bare and has no working tree. Specify --head REVISION")
		}
		tree, err := c.openWorkTree(ctx)
		if err != nil {
			return nil, err
		}
		submodules, err := c.repo.Submodules(ctx)
		if err != nil {
			return nil, err
		}
		c.untracked = slices.DeleteFunc(slices.Clone(c.baseRead.missing), func(name string) bool { return !c.repo.Ignores(ctx, name) })
		return c.readTree(ctx, &reading{label: "work tree", tree: tree, submodules: submodules})
	}
	files, err := c.readChange(ctx)
	return &reading{label: c.changeLabel(), files: files}, err
}

// openWorkTree returns the checked-out files without those that a comparison withholds.
func (c *comparison) openWorkTree(ctx context.Context) (fs.FS, error) {
	files, root, err := c.repo.WorkTree(ctx)
	if err != nil {
		return nil, err
	}
	c.repo.opened = append(c.repo.opened, root)
	return c.Rendering.Staged.Over(source.Checkout(files, c.repo.top, c.Rendering.Ignored), c.repo.top), nil
}
