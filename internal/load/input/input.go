package input

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/load/demo"
	"github.com/mesh-audit/mesh-audit/internal/load/install"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/generator"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Options say where one mesh is, and what is known better than it says itself.
type Options struct {
	load.Options        // -f, -R, -k
	Demo         string // one of demo.Names; empty: none
	Istiod       Istiod
	// Inject is --inject: namespaces whose workloads are taken to have a sidecar,
	// or "all" or "none" of those that say nothing of it; empty: all if none does.
	Inject []string
	// AssumeSidecars keeps an ambient installation or a waypoint from implying that a namespace without a manifest is in ambient mode.
	// A migration adds both before any workload moves.
	AssumeSidecars bool
	// AssumeGateways adds a placeholder for each Gateway that routes refer to and that another repository might define,
	// so that requests can be traced through it. A comparison of manifests always does this.
	AssumeGateways bool
	// AssumeWorkloads adds an idle pod with a sidecar to each namespace whose workloads the manifests lack; see result.Proxy.AssumedFor.
	// A comparison of manifests always does this.
	AssumeWorkloads bool
	// Idle selects the workloads without running pods that are simulated as clients.
	Idle IdleClients
	// Live reads the cluster.
	Live func(context.Context) (*snapshot.Snapshot, error)
	// Loaded is told what was read of files, before anything is made of it.
	Loaded func(*load.Result)
	// Notef tells the user what is not part of any report.
	Notef func(format string, args ...any)
	// Command is the command line without -f, -R and -k. Errors use it to suggest complete commands.
	Command string
	// Environments are the names that those errors suggest for --environment.
	Environments []string

	// Remotes are the other clusters of the mesh. Each replaces a cluster with the same name in a snapshot.
	Remotes []Remote
	// LiveContext reads the cluster of a kubeconfig context. It is called concurrently.
	LiveContext func(ctx context.Context, name string) (*snapshot.Snapshot, error)

	remoteSets func() []remoteSet // for one mesh, or for the base and the head; set while they are read
	resolved   install.Resolved   // by the stored file that the manifests are compared with
}

// Mesh is one mesh: a snapshot that is still to be audited, or a saved answer.
type Mesh struct {
	Label       string             // as the user named it: "manifests/", "git:main", "live cluster"
	Snapshot    *snapshot.Snapshot // nil: Report
	Report      *result.Audit      // a ScopeReport with resources and details; nil: Snapshot
	Diagnostics []result.Diagnostic
	Templates   []result.Diagnostic // passed over in directories
	// Running is the base of a comparison before any simulated restart. It is nil if Snapshot has none.
	Running *snapshot.Snapshot
	files   *load.Result       // nil for a cluster or an overlay
	savedIn string             // the label of the snapshot file that has the mesh, or part of it
	tree    fs.FS              // the files' revision or work tree; nil: the disk, or no files
	inject  complete.Injection // assumed for the manifests of a single mesh
	images  map[string][]string
	hooks   []snapshot.Key     // see Hooks
	origin  *origin            // nil for a cluster, its snapshot or a report
	asRead  *snapshot.Snapshot // Snapshot before sidecars were assumed; nil if none were requested

	replacements []effect.Replacement // of a head, in all its clusters
}

// Misuse is an error of what was asked for, not of what was read.
type Misuse struct{ error }

// Unwrap returns the cause.
func (m *Misuse) Unwrap() error { return m.error }

func misuse(format string, args ...any) error { return &Misuse{fmt.Errorf(format, args...)} }

// Files reports whether the mesh is read from files.
func (o *Options) Files() bool { return len(o.inputNames()) > 0 }

// inputNames returns the named paths, and the names of a generator's output and of the releases that replace paths.
func (o *Options) inputNames() []string {
	names := slices.Concat(o.Filenames, o.AllKustomizations())
	if o.Rendering.Generator.Command != "" {
		names = append(names, generator.OutputName)
	}
	if o.Rendering.OnlyReleases {
		for i := range o.Rendering.Releases {
			names = append(names, "release "+o.Rendering.Releases[i].Name)
		}
	}
	return names
}

// Read reads one mesh.
func (o *Options) Read(ctx context.Context) (*Mesh, error) {
	o.setDefaults()
	read := o.readLocal
	if len(o.Remotes) > 0 {
		read = o.readWithRemotes
	}
	m, err := read(ctx)
	if err == nil {
		o.Idle.simulate(m, m.inject)
		o.assumeSidecars(m)
	}
	return m, err
}

func (o *Options) readLocal(ctx context.Context) (*Mesh, error) {
	overrides, err := o.Istiod.Overrides()
	if err != nil {
		return nil, err
	}
	if o.Demo == "" && !o.Files() {
		snap, err := o.Live(ctx)
		if err != nil {
			return nil, err
		}
		snap.Overrides = overrides
		return &Mesh{Snapshot: snap}, nil
	}
	read, inject, from, err := o.completed(ctx, overrides)
	if err != nil {
		return nil, err
	}
	if read.Saved != nil {
		overrides.DefaultVersion = read.Saved.Snapshot.Overrides.DefaultVersion
		o.placeAsDeployed(read.Saved.Snapshot, read)
		r := &reading{files: read}
		inject = complete.Injection{Namespaces: o.Inject}
		if r.hasGuessedSidecars() && len(o.Inject) == 0 && len(read.Objects) > 0 {
			inject, _ = o.injection([]*reading{r}) // only --inject can be invalid
		}
		m := onSnapshot(read, overrides, inject)
		if r.storedManifests() != nil && !m.Snapshot.Running() {
			o.assumeForOneStored(m, nil, nil, r)
		}
		return m, checkLocalID(m.Snapshot)
	}
	snap := read.Snapshot()
	snap.Overrides = overrides
	return &Mesh{Snapshot: snap, Diagnostics: read.Diagnostics, Templates: read.Templates(), inject: inject, origin: from, files: read}, nil
}

// onSnapshot is a saved snapshot with the files that were read too laid on it.
func onSnapshot(read *load.Result, overrides snapshot.Overrides, inject complete.Injection) *Mesh {
	whole := *read.Saved.Snapshot
	snap := &whole
	overrides = overrides.On(snap.Overrides)
	if len(read.Objects)+len(read.Unmodelled)+len(read.Gaps) > 0 {
		install.Validate(read, overrides, snap)
		snap = overlay.Apply(snap, read, overlay.Options{Overrides: overrides, Inject: inject})
	}
	snap.Overrides = overrides
	return &Mesh{Snapshot: snap, Diagnostics: read.Diagnostics, Templates: read.Templates(), inject: inject, files: read}
}

// Objects reads the files and completes them; what lies on a saved snapshot
// stays as it is.
func (o *Options) Objects(ctx context.Context) (*load.Result, error) {
	overrides, err := o.Istiod.Overrides()
	if err != nil {
		return nil, err
	}
	read, _, _, err := o.completed(ctx, overrides)
	return read, err
}

func (o *Options) completed(ctx context.Context, overrides snapshot.Overrides) (*load.Result, complete.Injection, *origin, error) {
	read, err := o.manifests(ctx)
	if err != nil || read.Saved != nil {
		return read, complete.Injection{}, nil, err
	}
	inject, err := o.injection([]*reading{{files: read}})
	if err != nil {
		return nil, inject, nil, err
	}
	r := &reading{files: read}
	if err := o.assumeAlone(ctx, r, overrides); err != nil {
		return nil, inject, nil, err
	}
	complete.Apply(read, complete.Options{Overrides: overrides, Inject: inject, ControlPlane: o.primaryFor(read, 0)})
	return read, inject, r.origin, nil
}

// manifests reads the files. That there is nothing in them for istiod is an error.
func (o *Options) manifests(ctx context.Context) (*load.Result, error) {
	if o.Demo != "" {
		return demo.Load(ctx, o.Demo)
	}
	read, err := o.load(ctx)
	if err == nil && nothingIn(read) {
		err = withHint("no mesh resources found in the input", o.hint(o.Filenames...))
	}
	return read, err
}

// nothingIn reports whether there is nothing in the input that istiod would read.
func nothingIn(read *load.Result) bool {
	return len(read.Objects)+len(read.Unmodelled)+len(read.Diagnostics)+len(read.Gaps) == 0 && read.Saved == nil
}

// load reads what -f and -k name, which may be nothing for istiod.
func (o *Options) load(ctx context.Context) (*load.Result, error) {
	read, err := load.Files(ctx, o.Options)
	if err = o.asMisuse(err); err != nil {
		return nil, err
	}
	if err := o.discover(ctx, read); err != nil {
		return nil, err
	}
	placeholder.MarkGuessedNamespaces(read)
	o.Loaded(read)
	return read, nil
}

// hint says what may have been meant where nothing was found.
func (o *Options) hint(names ...string) error {
	for _, name := range names {
		entries, _ := os.ReadDir(name) // none: not a directory
		if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == "Chart.yaml" }) {
			return fmt.Errorf("%s is a Helm chart, which might need --values", name)
		}
		if !o.Recursive && slices.ContainsFunc(entries, fs.DirEntry.IsDir) {
			return fmt.Errorf("%w to include the subdirectories of %s", render.ErrNotRecursive, name)
		}
	}
	return nil
}

func withHint(problem string, hint error) error {
	if hint == nil {
		return errors.New(problem)
	}
	return fmt.Errorf("%s; %w", problem, hint)
}
