package input

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/complete"
	"github.com/mesh-audit/mesh-audit/audit/demo"
	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/revision"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/load/render/generator"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/shared/gitcase"
	"github.com/mesh-audit/mesh-audit/internal/shared/userfile"
)

// liveName stands for the live cluster where a path may stand.
const liveName = "live"

// reading is what a value of --base, --head or --on stands for.
type reading struct {
	label      string
	live       bool
	report     *result.Audit // a saved report
	files      *load.Result  // manifests or a snapshot
	tree       fs.FS         // files are those of this revision, or of the work tree
	revision   string        // of tree; empty for the work tree
	submodules []string      // of tree
	missing    []string      // names of -f and -k that stand for nothing there
	completed  bool
	origin     *origin // set before manifests are completed
}

func (r *reading) manifests() bool { return r.files != nil && r.files.Saved == nil }

// overrides are those that a snapshot was saved with.
func (r *reading) overrides() snapshot.Overrides {
	if r.files == nil || r.files.Saved == nil {
		return snapshot.Overrides{}
	}
	return r.files.Saved.Snapshot.Overrides
}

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

// read takes a value of a flag: empty for the live cluster, a path that exists,
// else a git revision.
func (c *comparison) read(ctx context.Context, value, what string) (*reading, error) {
	isCheckout := what == "--base" && c.Rendering.BaseIsCheckout || what == "--head" && c.Rendering.HeadIsCheckout
	if isCheckout || c.Rendering.Generator.Command != "" && len(c.inputNames()) == 1 && isDirectory(value) {
		return c.readCheckout(ctx, value, what == "--base")
	}
	isPath := namesPath(value) || !c.Files() && exists(value)
	if value != "" && !strings.HasPrefix(value, "git:") && isPath && !c.isBareRef(ctx, value) {
		return c.readPath(ctx, value)
	}
	if value == "" && c.Demo != "" {
		files, err := demo.Load(ctx, c.Demo)
		return &reading{label: "demo mesh", files: files}, err
	}
	if value == "" || value == liveName {
		return &reading{label: "live cluster", live: true}, nil
	}
	return c.readRevision(ctx, value, what)
}

// isBareRef reports whether a path is git's own file of a bare repository that is
// the current directory, such as HEAD: there, the revision is meant.
func (c *comparison) isBareRef(ctx context.Context, value string) bool {
	return c.Files() && strings.HasSuffix(value, "HEAD") && c.open(ctx) == nil && c.repo.top == ""
}

// readFiles is read for what is to be laid on another mesh.
func (c *comparison) readFiles(ctx context.Context, value, what string) (*reading, error) {
	r, err := c.read(ctx, value, what)
	if err == nil && !r.manifests() {
		err = misuse("%s does not contain manifests, so it cannot be applied on top of --on %s. "+
			"Specify manifest files or a Git revision", value, c.On)
	}
	return r, err
}

// readRest reads what --on names, which is no revision.
func (c *comparison) readRest(ctx context.Context) (*reading, error) {
	switch {
	case c.OnFromBase:
		return c.readRestFromBase(ctx)
	case exists(c.On):
	case c.On == liveName:
		return c.read(ctx, c.On, "--on")
	default:
		return nil, fmt.Errorf("--on %s: no such file or directory (specify a snapshot, a directory or live)", c.On)
	}
	r, err := c.readPath(ctx, c.On)
	if err == nil && r.report != nil {
		err = misuse("--on %s is a saved report, so manifests cannot be applied on top of it. Specify a snapshot, a directory or live", c.On)
	}
	return r, err
}

// readRestFromBase reads the --on mesh as it was before the change.
func (c *comparison) readRestFromBase(ctx context.Context) (*reading, error) {
	rev, _ := c.Revisions()
	r, err := c.openRevision(ctx, rev, "--base")
	if err != nil {
		return nil, err
	}
	inside, err := c.inRepository(c.On)
	if err != nil {
		return nil, err
	}
	from := c.Options
	if from.Rendering, err = c.renderingInTree(&c.Rendering); err != nil {
		return nil, err
	}
	from.Filenames, from.Kustomize, from.Kustomizations, from.Tree, from.MayBeMissing = []string{inside}, "", nil, r.tree, true
	from.Rendering.Releases, from.Rendering.Copy = nil, true
	from.Rendering.Generator = generator.Run{}
	c.shareHosts(&from.Rendering, true)
	files, err := from.load(ctx)
	if err == nil && nothingIn(files) {
		err = fmt.Errorf("no mesh resources found in %s (read from %s)", c.On, r.label)
	}
	return &reading{label: c.On, files: files}, err
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return !userfile.IsMissing(err) || name == load.Stdin
}

// namesPath is exists for a value that can also be a Git revision. On a disk that ignores case, HEAD must not match the directory head.
func namesPath(value string) bool {
	if !exists(value) {
		return false
	}
	entries, _ := os.ReadDir(".") // without a listing, the disk's answer stands
	isExact := func(entry fs.DirEntry) bool { return entry.Name() == value }
	isSimilar := func(entry fs.DirEntry) bool { return strings.EqualFold(entry.Name(), value) }
	return slices.ContainsFunc(entries, isExact) || !slices.ContainsFunc(entries, isSimilar)
}

func (c *comparison) readPath(ctx context.Context, name string) (*reading, error) {
	if report, err := savedReport(name); report != nil || err != nil {
		return &reading{label: name, report: report}, err
	}
	from := c.Options
	from.Filenames, from.Kustomize, from.Demo, from.MayBeMissing = []string{name}, "", "", true
	from.Kustomizations, from.Rendering.Releases, from.Rendering.Copy = nil, nil, true
	from.Rendering.Generator = generator.Run{}
	c.shareHosts(&from.Rendering, name == c.Base)
	if name == c.Head {
		from.Rendering.BaseDirectory = c.baseRead.summary()
	}
	from.Cache = c.cache
	files, err := from.load(ctx)
	if err != nil {
		return nil, err
	}
	if report := reportAmong(files); report != "" {
		return nil, fmt.Errorf("%s: a %s cannot be read from a pipe. Save it to a file", name, report)
	}
	if nothingIn(files) {
		if hint := from.hint(name); hint != nil || len(files.Missing) == 0 {
			return nil, withHint("no mesh resources found in "+name, hint)
		}
	}
	c.Places.rewrite(files)
	return &reading{label: name, files: files}, nil
}

// readChange reads what -f and -k lay on the base.
func (c *comparison) readChange(ctx context.Context) (*load.Result, error) {
	from := c.Options
	c.shareHosts(&from.Rendering, false)
	files, err := from.load(ctx)
	switch {
	case err != nil:
		return nil, err
	case files.Saved != nil:
		return nil, misuse("-f must specify the changed manifests, not a snapshot. Pass the snapshot to --base or --on")
	case reportAmong(files) != "":
		return nil, misuse("-f must specify the changed manifests, not a %s. Pass that file to --base or --head", reportAmong(files))
	case nothingIn(files) && len(files.Ignored) == 0:
		return nil, misuse("no objects passed to diff: the -f and -k inputs contain no mesh resources")
	}
	c.Places.rewrite(files)
	return files, nil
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
	if from.Rendering, err = c.renderingInTree(&own.Rendering); err != nil {
		return nil, err
	}
	for i, name := range from.Rendering.Values {
		from.Rendering.Values[i] = c.repo.spellingIn(r.tree, name)
	}
	from.Rendering.Generator.Revision = r.revision
	from.Rendering.MayBeBroken = isBase
	if !isBase && from.Rendering.Base == nil {
		from.Rendering.BaseDirectory = c.baseRead.summary()
	}
	from.Rendering.Submodules = r.submodules
	from.Rendering.ChangedFiles = c.changedFiles(ctx)
	from.Rendering.Downloads, from.Rendering.CacheDir = c.Rendering.Downloads, c.Rendering.CacheDir
	c.shareHosts(&from.Rendering, isBase)
	from.Cache = c.cache
	if r.files, err = from.load(ctx); err != nil {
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

func (c *comparison) open(ctx context.Context) error {
	if c.repo != nil {
		return nil
	}
	repo, err := revision.Open(ctx, ".")
	if err != nil {
		return err
	}
	c.repo = &repository{Repo: repo}
	c.repo.top, _ = repo.Top(ctx) // none in a bare repository
	c.repo.names = gitcase.Open(ctx, c.repo.top)
	return nil
}

// inRepository is the path of a name from the repository's root.
func (c *comparison) inRepository(name string) (string, error) {
	inside, ok := (&Places{c.repo.top, c.repo.Prefix}).inside(name)
	if !ok {
		return "", misuse("%s is not in the git repository", name)
	}
	return inside, nil
}

// checkNames refuses a name that neither side has anything of. That one side has
// nothing is a change: all is new, or deleted.
func (c *comparison) checkNames() error {
	base, head := c.baseRead, c.headRead
	for _, name := range base.missing {
		if slices.Contains(head.missing, name) {
			return withHint(fmt.Sprintf("the path %q has no manifests in %s or %s", name, base.label, head.label), c.hint(name))
		}
	}
	for _, r := range []*reading{base, head} {
		for _, name := range r.missing {
			c.Notef("note: %s has no manifests in %s and is treated as empty", name, r.label)
		}
	}
	// With --on, flags such as --delete can describe the whole change.
	namesFiles := c.Base != "" || c.Head != "" || c.Files()
	if namesFiles && base.manifests() && head.manifests() && nothingIn(base.files) && nothingIn(head.files) &&
		len(head.summary().IgnoredAdditions(base.summary())) == 0 { // their gaps explain why nothing was found
		return fmt.Errorf("no mesh resources found in %s or %s", base.label, head.label)
	}
	return nil
}

// filesHavePlace refuses -f and -k where no side is a revision in which they
// could be paths.
func (c *comparison) filesHavePlace() error {
	hasCheckout := c.Rendering.BaseIsCheckout || c.Rendering.HeadIsCheckout
	if c.Files() && !hasCheckout && c.baseRead.tree == nil && c.headRead.tree == nil {
		return misuse("-f and -k cannot be used here, because %s and %s already specify the mesh before and after the change. "+
			"Remove -f and -k, or compare with a Git revision", c.baseRead.label, c.headRead.label)
	}
	return nil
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
	return source.Checkout(files, c.repo.top, c.Rendering.Ignored), nil
}

// mesh makes a side of what was read.
func (c *comparison) mesh(ctx context.Context, r *reading, overrides snapshot.Overrides) (*Mesh, error) {
	out := &Mesh{Label: r.label, Report: r.report, tree: r.tree}
	switch {
	case r.report != nil:
		return out, nil
	case r.live:
		if c.live == nil {
			var err error
			if c.live, err = c.Live(ctx); err != nil {
				return nil, err
			}
		}
		snap := *c.live
		out.Snapshot = &snap
	case r.files.Saved != nil:
		laid := onSnapshot(r.files, overrides, c.inject)
		out.Snapshot, out.Diagnostics = laid.Snapshot, laid.Diagnostics
		return out, nil
	default:
		if !r.completed {
			r.origin = c.originOf(r.files)
			if err := c.assumeInSide(ctx, r, overrides); err != nil {
				return nil, err
			}
			options := complete.Options{Overrides: overrides, Inject: c.inject, Assigned: c.assigned, ControlPlane: c.primaryFor(r.files, 0)}
			if r == c.headRead {
				options.ControlPlane = c.primaryFor(r.files, 1)
			}
			complete.Apply(r.files, options)
		}
		out.Snapshot, out.Diagnostics, out.Templates = r.files.Snapshot(), r.files.Diagnostics, r.files.Templates()
		out.origin = r.origin
	}
	out.Snapshot.Overrides = overrides
	return out, nil
}
