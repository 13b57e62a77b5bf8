package input

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/load/demo"
	"github.com/mesh-audit/mesh-audit/internal/load/render/generator"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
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

func (r *reading) isSnapshotFile() bool { return r.files != nil && r.files.Saved != nil }

// overrides are those that a snapshot was saved with.
func (r *reading) overrides() snapshot.Overrides {
	if !r.isSnapshotFile() {
		return snapshot.Overrides{}
	}
	return r.files.Saved.Snapshot.Overrides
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
	if c.isEmpty(files) {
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

// checkNames refuses a name that neither side has anything of. That one side has
// nothing is a change: all is new, or deleted.
func (c *comparison) checkNames() error {
	base, head := c.baseRead, c.headRead
	for _, name := range base.missing {
		if slices.Contains(head.missing, name) {
			subject := fmt.Sprintf("the path %q", name)
			if c.Rendering.PathsFromSettings && base.tree != nil {
				subject += " in .mesh-audit.yaml"
			}
			return withHint(fmt.Sprintf("%s has no manifests in %s or %s", subject, base.label, head.label), c.hint(name))
		}
	}
	for _, r := range []*reading{base, head} {
		for _, name := range r.missing {
			c.Notef("note: %s has no manifests in %s and is treated as empty", name, r.label)
		}
	}
	// With --on, flags such as --delete can describe the whole change.
	namesFiles := c.Base != "" || c.Head != "" || c.Files()
	lacksResources := func(r *reading) bool { return r.manifests() && c.isEmpty(r.files) }
	foundNothing := namesFiles && lacksResources(base) && lacksResources(head)
	if foundNothing && len(head.summary().IgnoredAdditions(base.summary())) == 0 { // their gaps explain why nothing was found
		labels := slices.DeleteFunc([]string{base.label, head.label}, func(label string) bool { return label == "" })
		return fmt.Errorf("no mesh resources found in %s", strings.Join(labels, " or "))
	}
	return nil
}

// isEmpty reports whether files have no mesh resources. With --on, they can consist of resources that are not analyzed.
func (c *comparison) isEmpty(files *load.Result) bool {
	if c.rest == nil || len(files.Ignored) == 0 || !nothingIn(files) {
		return nothingIn(files)
	}
	comparesRevisions := c.Base != ""
	return comparesRevisions && !c.rest.canMerge() && len(files.Rendering.Unanalyzed)+len(files.Rendering.ProviderResources) == 0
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

// mesh makes a side of what was read.
func (c *comparison) mesh(ctx context.Context, r *reading, overrides snapshot.Overrides) (*Mesh, error) {
	out := &Mesh{Label: r.label, Report: r.report, tree: r.tree}
	switch {
	case r.report != nil:
		return out, nil
	case r.live:
		if c.found.live == nil {
			var err error
			if c.found.live, err = c.Live(ctx); err != nil {
				return nil, err
			}
		}
		snap := *c.found.live
		out.Snapshot = &snap
	case r.files.Saved != nil:
		laid := onSnapshot(r.files, overrides, c.inject)
		out.Snapshot, out.Diagnostics = laid.Snapshot, laid.Diagnostics
		out.savedIn = r.label
		return out, nil
	default:
		if !r.completed {
			if err := c.assumeAlone(ctx, r, overrides); err != nil {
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
