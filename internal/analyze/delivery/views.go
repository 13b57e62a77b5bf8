package delivery

import (
	"context"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// unknownNamespace is rendered for the manifests to which nothing in the repository gives a namespace.
const unknownNamespace = "unknown-namespace"

// findDeployers selects the deployers of the mesh from an environment, the input or the target, in that order.
// All other deployers in the repository can share their files.
func (r *Repository) findDeployers(ctx context.Context) error {
	var environments []*view
	for _, e := range r.options.Environments {
		v, err := r.addView(ctx, e.Name, e.Options)
		if err != nil {
			return fmt.Errorf("cannot render environment %s: %w", e.Name, err)
		}
		environments = append(environments, v)
	}
	own, err := r.selectView(ctx, environments)
	if err != nil || own == nil && r.isEverywhere {
		return err
	}
	surroundings, err := r.viewSurroundings(ctx)
	if err != nil {
		return err
	}
	if own != nil {
		markRepeated(own.deployers)
		r.active = filter(own.deployers, func(d *deployer) bool { return !d.isRepeated && r.isActive(d) })
		r.countAll(filter(own.deployers, isSelected))
	}
	if len(r.active) > 0 || r.isEverywhere {
		r.selected = own
	} else if err := r.selectFromTarget(ctx, surroundings); err != nil {
		return err
	}
	r.countEnvironments(filter(environments, func(v *view) bool { return v != own }))
	if own != nil { // its other destinations, unless they are environments
		r.countOthers(own)
	}
	r.countOthers(surroundings)
	for _, d := range r.active {
		r.findTwin(d)
		r.countValuesFiles(d)
	}
	return nil
}

func isSelected(d *deployer) bool { return d.Selected }

func (r *Repository) addView(ctx context.Context, environment string, options render.Options) (v *view, err error) {
	v = &view{environment: environment, options: options}
	v.deployers, err = r.render(ctx, v, nil)
	if err == nil {
		r.views = append(r.views, v)
	}
	return v, err
}

// isActive reports a selected deployer that has files in the target.
func (r *Repository) isActive(d *deployer) bool {
	if !d.Selected {
		return false
	}
	for name := range d.reads {
		if r.contains(name) {
			return true
		}
	}
	wouldReadTarget := d.readsFile(r.path) || r.IsDir && d.readsFile(path.Join(r.path, "*"))
	return r.hasRootInTarget(d) || wouldReadTarget
}

func (r *Repository) hasRootInTarget(d *deployer) bool {
	return d.Selected && d.root.layout != render.NoRoot && r.contains(d.root.dir)
}

func (r *Repository) isInTarget(o *object) bool {
	return r.hasRootInTarget(o.deployer) || r.contains(o.path)
}

// selectView returns the environment or input whose deployers take the changes, or nil. It also finds the view of the mesh.
func (r *Repository) selectView(ctx context.Context, environments []*view) (_ *view, err error) {
	using := filter(environments, func(v *view) bool { return slices.ContainsFunc(v.deployers, r.isActive) })
	rooted := filter(environments, func(v *view) bool { return slices.ContainsFunc(v.deployers, r.hasRootInTarget) })
	if i := slices.IndexFunc(environments, func(v *view) bool { return v.environment == r.options.Selected }); i >= 0 {
		r.input = environments[i]
		if len(using) > 0 && !slices.Contains(using, r.input) {
			return nil, fmt.Errorf("%s belongs to environment %s, but the input is environment %s. Specify a path of %[3]s",
				r.label(), namesOf(using), r.options.Selected)
		}
		return r.input, nil
	}
	if options := r.inputOptions(); len(options.Filenames)+len(options.Kustomizations)+len(options.Releases) > 0 {
		r.input, err = r.addView(ctx, "", options)
	}
	switch {
	case err != nil, r.isEverywhere:
	case len(rooted) == 1:
		return rooted[0], nil
	case len(using) == 1:
		return using[0], nil
	case len(rooted) > 1 && (r.input == nil || !slices.ContainsFunc(r.input.deployers, r.isActive)):
		return nil, fmt.Errorf("%s has the manifests of several environments (%s). Specify the directory of one, or add --environment",
			r.label(), namesOf(rooted))
	}
	return r.input, err
}

func namesOf(environments []*view) string {
	var names []string
	for _, v := range environments {
		names = append(names, v.environment)
	}
	return examples(names)
}

// optionsFor renders a path that the user did not name as input, so it downloads nothing unless that is allowed for every path.
func (r *Repository) optionsFor(name string) render.Options {
	options := render.Options{Settings: r.options.Input.Settings, Filenames: []string{name}, Recursive: true, Namespace: unknownNamespace}
	options.Values = nil
	options.Releases = nil
	options.Exclude = append([]string{"node_modules"}, r.options.Exclude...)
	return options
}

// maxEntriesOutsideGit limits the search for other deployers, because the current directory can be anything.
const maxEntriesOutsideGit = 20_000

// viewSurroundings renders the whole repository, without downloads.
func (r *Repository) viewSurroundings(ctx context.Context) (*view, error) {
	top := r.top()
	dir := top.Key()
	switch {
	case top.InGit():
	case !r.IsDir && !r.options.Repairs && !r.inputHasRoots():
		dir = path.Dir(r.path)
		if kustomize.File(top.At(dir)).IsZero() {
			return &view{}, nil
		}
	case hasTooManyEntries(dir):
		r.warnf("%s is not a Git repository and has more than %d files, so it was not searched for other environments.",
			r.labelOf(dir), maxEntriesOutsideGit)
		return &view{}, nil
	}
	options := r.optionsFor(r.nameOf(dir))
	options.Network = render.NetworkDenied
	v, err := r.addView(ctx, "", options)
	if err != nil && ctx.Err() == nil {
		r.warnf("The repository was not searched for other environments: %v.", err)
		return &view{}, nil
	}
	return v, err
}

func hasTooManyEntries(dir string) bool {
	entries := 0
	_ = filepath.WalkDir(dir, func(string, fs.DirEntry, error) error { // rendering reports the errors
		entries++
		if entries > maxEntriesOutsideGit {
			return fs.SkipAll
		}
		return nil
	})
	return entries > maxEntriesOutsideGit
}

// selectFromTarget uses the deployers in the repository that read the target, and assumes that the rest of it is deployed too.
func (r *Repository) selectFromTarget(ctx context.Context, surroundings *view) error {
	r.active = filter(surroundings.deployers, func(d *deployer) bool {
		isEvidence := !d.isAssumed() || !d.isPlain() && (!r.IsDir || source.Contains(d.root.dir, r.path))
		return isEvidence && r.isActive(d)
	})
	r.countAll(r.active)
	target, err := r.addView(ctx, "", r.optionsFor(filepath.Clean(r.Name)))
	if err != nil {
		return err
	}
	known := slices.Clone(r.active)
	for _, d := range target.deployers {
		isKnown := slices.ContainsFunc(known, func(other *deployer) bool { return other.includes(d) })
		if !isKnown && r.isActive(d) {
			r.active = append(r.active, d)
			r.count(d)
		}
	}
	return nil
}

// findGeneralDeployer decides whether the target takes every namespace: a file does, and so does a directory without workloads,
// controllers or nested roots.
func (r *Repository) findGeneralDeployer() {
	if r.isEverywhere {
		return
	}
	if r.IsDir && (len(r.besideWorkloads) > 0 || slices.ContainsFunc(r.active, r.isSpecific)) {
		return
	}
	for _, d := range r.active {
		if !d.isPlain() || d.root.dir == r.path || !r.IsDir {
			r.general = d
			return
		}
	}
	dir := r.path
	if !r.IsDir {
		dir = path.Dir(r.path)
	}
	layout := render.Root{Dir: source.Open(nil, ".").At(dir), Layout: render.PlainFiles}
	r.general = r.newDeployer(&view{}, &render.Deployer{Root: layout, Selected: true})
	r.general.root.namespace = kustomize.Namespace(source.Open(nil, dir))
}

func (r *Repository) isSpecific(d *deployer) bool {
	if r.hasRootInTarget(d) && d.root.dir != r.path && !d.isPlain() {
		return true
	}
	return slices.ContainsFunc(r.objectsOf(d), func(o *object) bool {
		return r.isInTarget(o) && (isWorkload(o.id) || render.IsController(o.document))
	})
}

func filter[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(item T) bool { return !keep(item) })
}
