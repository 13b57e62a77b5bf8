package delivery

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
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
	if err != nil {
		return err
	}
	if own == nil && r.isEverywhere {
		return nil
	}
	surroundings, err := r.viewSurroundings(ctx)
	if err != nil {
		return err
	}
	r.selected = own
	if own != nil {
		markRepeated(own.deployers)
		r.active = filter(own.deployers, func(d *deployer) bool { return !d.isRepeated && r.isActive(d) })
		r.countAll(filter(own.deployers, func(d *deployer) bool { return d.Selected }))
	} else if err := r.selectFromTarget(ctx, surroundings); err != nil {
		return err
	}
	isFromSettings := own != nil && own.environment != ""
	for _, v := range environments {
		if v != own {
			r.countOthers(filter(v.deployers, func(d *deployer) bool { return d.Selected }), isFromSettings)
		}
	}
	if own != nil { // its other destinations, unless they are environments
		r.countOthers(own.deployers, false)
	}
	r.countOthers(surroundings.deployers, false)
	for _, d := range r.active {
		r.findTwin(d)
	}
	return nil
}

// markRepeated finds the controllers that one environment reaches in several ways, such as through two bootstrap Applications.
func markRepeated(list []*deployer) {
	isKnown := map[[2]string]bool{}
	for _, d := range list {
		d.isRepeated = isKnown[[2]string{d.key, d.ClusterDir}]
		isKnown[[2]string{d.key, d.ClusterDir}] = true
	}
}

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
	return r.hasRootInTarget(d) || d.readsFile(r.path)
}

func (r *Repository) hasRootInTarget(d *deployer) bool {
	return d.Selected && d.root.layout != render.NoRoot && r.contains(d.root.dir)
}

// selectView returns the environment or input that deploys the target, or nil.
func (r *Repository) selectView(ctx context.Context, environments []*view) (*view, error) {
	using := filter(environments, func(v *view) bool { return slices.ContainsFunc(v.deployers, r.isActive) })
	rooted := filter(environments, func(v *view) bool { return slices.ContainsFunc(v.deployers, r.hasRootInTarget) })
	selected := slices.IndexFunc(using, func(v *view) bool { return v.environment == r.options.Selected })
	switch {
	case selected >= 0:
		return using[selected], nil
	case r.isEverywhere:
		rooted = nil
	case r.options.Selected != "" && len(using) > 0:
		return nil, fmt.Errorf("%s belongs to environment %s, but the input is environment %s. Specify a path of %[3]s",
			r.Name, namesOf(using), r.options.Selected)
	case len(rooted) == 1:
		return rooted[0], nil
	case len(using) == 1:
		return using[0], nil
	}
	if options := r.inputOptions(); len(options.Filenames)+len(options.Kustomizations)+len(options.Releases) > 0 {
		input, err := r.addView(ctx, "", options)
		if err != nil || slices.ContainsFunc(input.deployers, r.isActive) {
			return input, err
		}
		r.views = r.views[:len(r.views)-1]
	}
	if len(rooted) > 1 {
		return nil, fmt.Errorf("%s has the manifests of several environments (%s). Specify the directory of one, or add --environment",
			r.Name, namesOf(rooted))
	}
	return nil, nil
}

func namesOf(environments []*view) string {
	var names []string
	for _, v := range environments {
		names = append(names, v.environment)
	}
	return examples(names)
}

// inputOptions omits snapshots and streams. For a manifest in a target directory, it adds what is deployed with that file:
// the kustomization or the Sidecars beside it.
func (r *Repository) inputOptions() render.Options {
	options := r.options.Input
	options.Filenames = nil
	directories := map[string]bool{}
	for _, pattern := range r.options.Input.Filenames {
		matches, _ := filepath.Glob(pattern) // reading the input has reported an invalid pattern
		if _, err := os.Stat(pattern); err == nil {
			matches = []string{pattern}
		}
		for _, name := range matches {
			if isManifest(name) && r.IsDir && !r.isEverywhere && r.contains(r.realPath(name)) {
				directories[filepath.Dir(name)] = true
			}
			if isManifest(name) || isDirectory(name) || r.realPath(name) == r.path {
				options.Filenames = append(options.Filenames, name)
			}
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(directories)) {
		if kustomize.File(source.Open(nil, dir)).IsZero() {
			options.Filenames = append(options.Filenames, filesWithSidecars(dir)...)
			continue
		}
		included, _ := kustomize.Includes(source.Open(nil, dir))
		isIncluded := func(name string) bool {
			return slices.ContainsFunc(included, func(at source.Path) bool { return r.realPath(at.Key()) == r.realPath(name) })
		}
		if slices.ContainsFunc(options.Filenames, isIncluded) {
			options.Filenames = slices.DeleteFunc(options.Filenames, isIncluded)
			options.Kustomizations = append(slices.Clip(options.Kustomizations), dir)
			options.AddedKustomizations = append(slices.Clip(options.AddedKustomizations), dir) // so that it downloads nothing
		}
	}
	return options
}

func isManifest(name string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(name)) && isRegularFile(name)
}

func filesWithSidecars(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // the input has read a file in it
	for _, entry := range entries {
		name := filepath.Join(dir, entry.Name())
		if !isManifest(name) {
			continue
		}
		if text, _ := source.Open(nil, name).Read(); sidecarKind.Match(text) {
			names = append(names, name)
		}
	}
	return names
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
	case !r.IsDir && !r.options.Repairs:
		dir = path.Dir(r.path)
		if kustomize.File(top.At(dir)).IsZero() {
			return &view{}, nil
		}
	case hasTooManyEntries(dir):
		r.warnf("%s is not a Git repository and has more than %d files, so it was not searched for other environments.",
			r.nameOf(dir), maxEntriesOutsideGit)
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
		isEvidence := !d.isAssumed() || !d.isPlain() && (!r.IsDir || isWithin(r.path, d.root.dir))
		return isEvidence && r.isActive(d)
	})
	r.countAll(r.active)
	target, err := r.addView(ctx, "", r.optionsFor(filepath.Clean(r.Name)))
	if err != nil {
		return err
	}
	known := slices.Clone(r.active)
	for _, d := range target.deployers {
		isKnown := slices.ContainsFunc(known, func(other *deployer) bool { return other.key == d.key || d.isAssumed() && other.covers(d) })
		if !isKnown && r.isActive(d) {
			r.active = append(r.active, d)
			r.count(d)
		}
	}
	return nil
}

func (r *Repository) countAll(list []*deployer) {
	for _, d := range list {
		r.count(d)
	}
}

// countOthers counts the deployers that are not known from an earlier view. Two environments are distinct even if their files are equal.
func (r *Repository) countOthers(list []*deployer, areDistinct bool) {
	unmatched := map[string]int{}
	roots := map[string]bool{}
	for _, d := range r.deployers {
		if !d.isCountedIn(list) {
			unmatched[d.key]++
		}
		roots[d.root.dir] = true
	}
	for _, d := range list {
		isGuess := d.isAssumed() && d.view.environment == "" && roots[d.root.dir]
		switch {
		case d.isCounted, isGuess:
		case unmatched[d.key] > 0 && !areDistinct:
			unmatched[d.key]--
		default:
			r.count(d)
		}
	}
}

func (d *deployer) isCountedIn(list []*deployer) bool { return len(list) > 0 && d.view == list[0].view }

// findTwin looks for the only controller or enclosing kustomization that deploys an assumed root.
func (r *Repository) findTwin(d *deployer) {
	if !d.isAssumed() {
		return
	}
	var candidates []*deployer
	for name := range d.reads {
		for _, other := range r.readers[name] {
			isOtherEnvironment := other.view.environment != "" && d.view.environment != ""
			isEvidence := !other.isAssumed() || other.root.dir != d.root.dir && isWithin(d.root.dir, other.root.dir)
			if isEvidence && !isOtherEnvironment && other.view != d.view && path.Dir(name) == d.root.dir && !slices.Contains(candidates, other) {
				candidates = append(candidates, other)
			}
		}
	}
	if sameRoot := filter(candidates, func(other *deployer) bool { return other.root.dir == d.root.dir }); len(sameRoot) > 0 {
		candidates = sameRoot
	}
	if len(candidates) == 1 {
		d.twin = candidates[0]
	}
}

// findGeneralDeployer decides whether the target takes every namespace: a file does, and so does a directory without workloads,
// controllers or nested roots.
func (r *Repository) findGeneralDeployer() {
	if r.isEverywhere || r.IsDir && slices.ContainsFunc(r.active, r.isSpecific) {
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
		return (isWorkload(o.id) || render.IsController(o.document)) && (r.hasRootInTarget(d) || r.contains(o.path))
	})
}

func filter[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(item T) bool { return !keep(item) })
}
