package input

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/git/revision"
	"github.com/mesh-audit/mesh-audit/internal/load/render/generator"
	"github.com/mesh-audit/mesh-audit/internal/load/saved"
)

// Remote is another cluster of the mesh. Exactly one of Path and Context is set.
type Remote struct {
	Name    string // Istio's cluster ID
	Path    string // a manifest file, a directory or a snapshot of one cluster
	Context string // a kubeconfig context
}

// clusterID is the syntax of a key in Istio's remote secret.
var clusterID = regexp.MustCompile(`^[-._a-zA-Z0-9]{1,253}$`)

// ParseRemotes parses values of the form NAME=PATH or NAME=context:CONTEXT.
func ParseRemotes(values []string) (remotes []Remote, err error) {
	for _, value := range values {
		name, source, _ := strings.Cut(value, "=")
		kubeContext, live := strings.CutPrefix(source, "context:")
		switch {
		case name == "" || kubeContext == "":
			err = errors.New("specify the remote cluster as NAME=PATH or NAME=context:CONTEXT, where NAME is the Istio cluster ID")
		case !clusterID.MatchString(name):
			err = errors.New("a cluster ID can contain only letters, digits, hyphens, underscores and dots")
		case source == load.Stdin:
			err = errors.New("a remote cluster cannot be read from standard input. Save the manifests to a file")
		case slices.ContainsFunc(remotes, func(r Remote) bool { return r.Name == name }):
			err = fmt.Errorf("cluster %s is specified more than once", name)
		case live:
			remotes = append(remotes, Remote{Name: name, Context: kubeContext})
		default:
			remotes = append(remotes, Remote{Name: name, Path: slashpath.From(source)})
		}
		if err != nil {
			return nil, fmt.Errorf("%q: %w", value, err)
		}
	}
	return remotes, nil
}

// remoteSource is one version of a remote cluster.
type remoteSource struct {
	Remote
	side string // "base" or "head" if the path is read from that side's Git tree
}

// remoteReading is the content of a remoteSource. If all fields are zero, the cluster does not exist in that revision.
type remoteReading struct {
	files *load.Result // a live cluster appears as a saved snapshot
	err   error
}

// remoteReader reads remote clusters in the background, each of them once.
type remoteReader struct {
	options Options
	places  *Places
	started map[remoteSource]func() *remoteReading
	running background.Group

	trustsBase bool // see render.Settings.IsBase
}

func newRemoteReader(o *Options, places *Places) *remoteReader {
	r := &remoteReader{options: *o, places: places, started: map[remoteSource]func() *remoteReading{}}
	for _, remote := range o.Remotes {
		o.warnIfAlsoLocal(remote)
	}
	// These options select parts of the local cluster's files.
	from := &r.options
	from.Rendering.Generator = generator.Run{}
	from.Kustomize, from.Kustomizations, from.Recursive = "", nil, true
	from.Rendering.Values, from.Rendering.Releases, from.Rendering.Destination, from.Rendering.HelmfileEnvironment = nil, nil, "", ""
	return r
}

// start begins to read a cluster, and returns a function that waits for the result. The tree is nil for the disk.
// If base is not nil, it waits for the same cluster in the base revision, which rendering compares with.
func (r *remoteReader) start(ctx context.Context, source remoteSource, tree fs.FS, base func() *remoteReading) func() *remoteReading {
	if r.started[source] == nil {
		from := r.options
		from.Filenames, from.Tree, from.MayBeMissing = []string{source.Path}, tree, tree != nil
		from.Rendering.IsBase = source.side == "base" && r.trustsBase
		read := sync.OnceValue(func() *remoteReading {
			if base != nil && base().files != nil {
				from.Rendering.Base = base().files.Rendering
			}
			files, err := from.loadRemote(ctx, source.Context)
			if files != nil && tree == nil {
				r.places.rewrite(files)
			}
			return &remoteReading{files, err}
		})
		r.started[source] = read
		r.running.Go(func() { read() })
	}
	return r.started[source]
}

func (o *Options) loadRemote(ctx context.Context, kubeContext string) (*load.Result, error) {
	if kubeContext != "" {
		if o.LiveContext == nil {
			return nil, errors.New("cannot read the remote cluster, because access to live clusters is not configured")
		}
		snap, err := o.LiveContext(ctx, kubeContext)
		if err != nil {
			return nil, err
		}
		return &load.Result{Saved: &saved.Mesh{Snapshot: snap}}, nil
	}
	files, err := load.Files(ctx, o.Options)
	var environments *load.Versions
	switch path := o.Filenames[0]; {
	case errors.As(err, &environments):
		return nil, fmt.Errorf("%s contains several environments. Specify the directory of one cluster", path)
	case err != nil:
		return nil, err
	case len(files.Missing) > 0:
		return nil, nil
	case files.Saved != nil && len(files.Saved.Snapshot.Remotes) > 0:
		return nil, misuse("%s is a snapshot of several clusters, but --remote accepts only a single cluster. "+
			"Pass the snapshot to -f or --base instead", path)
	case nothingIn(files):
		return nil, fmt.Errorf("no mesh resources found in %s", path)
	}
	if err := o.discover(ctx, files); err != nil {
		return nil, err
	}
	return files, nil
}

// remoteSet has the remote clusters of one mesh, by name.
type remoteSet map[string]func() *remoteReading

// otherClusters waits for the remote clusters and returns those that could be read, except for one.
func otherClusters(except string, sets ...remoteSet) (files []*load.Result) {
	for _, set := range sets {
		for name, wait := range set {
			if r := wait(); name != except && r.files != nil {
				files = append(files, r.files)
			}
		}
	}
	return files
}

// readWithRemotes reads the local cluster and the remote clusters concurrently.
func (o *Options) readWithRemotes(ctx context.Context) (*Mesh, error) {
	reader, set, local := newRemoteReader(o, nil), remoteSet{}, *o
	defer reader.running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, remote := range o.Remotes {
		set[remote.Name] = reader.start(ctx, remoteSource{Remote: remote}, nil, nil)
	}
	local.Remotes, local.remoteSets = nil, func() []remoteSet { return []remoteSet{set} }
	m, err := local.readLocal(ctx)
	if err != nil {
		return nil, err
	}
	return m, local.join(ctx, m)
}

// remoteFiles returns what was read from the remote clusters of all sides.
func (o *Options) remoteFiles() []*load.Result {
	if o.remoteSets == nil {
		return nil
	}
	return otherClusters("", o.remoteSets()...)
}

// startRemotes begins to read the live remote clusters. Paths follow once the Git revision of each side is known.
func (c *comparison) startRemotes(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	reader := newRemoteReader(&c.Options, c.Places)
	reader.trustsBase = c.sameRenderingSettings()
	remotes := []map[string]Remote{{}, {}}
	for i, own := range [][]Remote{c.BaseRemotes, c.HeadRemotes} {
		for _, remote := range slices.Concat(c.Remotes, own) {
			remotes[i][remote.Name] = remote
		}
		for _, remote := range remotes[i] {
			if remote.Context != "" {
				reader.start(ctx, remoteSource{Remote: remote}, nil, nil)
			}
		}
	}
	c.remoteSets = sync.OnceValue(func() []remoteSet {
		if c.repo != nil {
			reader.options.Rendering.WorkTree = c.repo.top
		}
		sets := []remoteSet{{}, {}}
		for i, local := range []*reading{c.baseRead, c.headRead} {
			for name, remote := range remotes[i] {
				source, tree := remoteSource{Remote: remote}, fs.FS(nil)
				if local != nil && local.tree != nil && c.isVersioned(ctx, remote.Path) {
					source.Path, _ = c.inRepository(remote.Path) // checked by isVersioned
					source.side, tree = []string{"base", "head"}[i], local.tree
				} else if i == 0 && local != nil && local.tree != nil && slices.Contains(c.Remotes, remote) && isDirectory(remote.Path) {
					c.Notef("note: Git does not track %s, so cluster %s is the same before and after the change", remote.Path, name)
				}
				var base func() *remoteReading
				if source.side == "head" {
					base = sets[0][name]
				}
				sets[i][name] = reader.start(ctx, source, tree, base)
			}
		}
		return sets
	})
	return func() {
		cancel()
		reader.running.Wait()
		c.remoteSets = nil
	}
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// isVersioned reports whether Git tracks a path on either side. Other paths, such as a snapshot that CI downloads, apply to both sides.
func (c *comparison) isVersioned(ctx context.Context, path string) bool {
	inside, err := c.inRepository(path)
	if path == "" || err != nil {
		return false
	}
	for _, r := range []*reading{c.baseRead, c.headRead} {
		if r == nil {
			continue
		}
		if tree, isRevision := r.tree.(*revision.Tree); isRevision {
			matches, _ := doublestar.Glob(tree, inside) // an invalid pattern can still be a file name
			if _, err := fs.Stat(tree, inside); err == nil || len(matches) > 0 {
				return true
			}
		}
	}
	base, _ := c.Revisions()
	return c.Head == "" && c.repo.Modified(ctx, base, path)
}

// warnIfAlsoLocal warns if -R reads a remote cluster's manifests into the local cluster too, which hides the differences between them.
func (o *Options) warnIfAlsoLocal(remote Remote) {
	for _, dir := range o.Filenames {
		below, err := slashpath.Rel(dir, remote.Path)
		if o.Recursive && remote.Path != "" && err == nil && below != "." && filepath.IsLocal(below) &&
			filepath.Ext(below) != ".snap" && len(o.Exclude) == 0 {
			o.Notef("warning: -f %s includes %s, so the manifests of cluster %s are also read as part of the local cluster. "+
				"Specify only the local cluster's directory with -f.", dir, remote.Path, remote.Name)
		}
	}
}
