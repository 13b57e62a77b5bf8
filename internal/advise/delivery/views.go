package delivery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitignore"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
)

// unknownNamespace is rendered for the manifests to which nothing in the repository gives a namespace.
const unknownNamespace = "unknown-namespace"

// scanner fills an inventory.
type scanner struct {
	*inventory
	warnings []string
}

func (sc *scanner) scan(ctx context.Context) error {
	err := sc.findDeployers(ctx)
	if err != nil {
		return err
	}
	sc.markInvalid()
	err = sc.indexObjects()
	if err != nil {
		return err
	}
	for _, v := range sc.views {
		sc.indexTenants(v)
		v.projects = sc.objectsOfKind(v.deployers, "AppProject")
	}
	sc.indexOtherSources()
	sc.findForeignManagers()
	sc.findGeneralDeployer()
	sc.findSecrets()
	sc.findUnreadEnvironment(ctx)
	return sc.checkInput()
}

// markInvalid treats a deployer with an invalid document as one that cannot be rendered, because its controller would fail.
func (sc *scanner) markInvalid() {
	for i := range sc.options.Invalid {
		invalid := &sc.options.Invalid[i]
		for _, d := range sc.deployers {
			if d.view == sc.input && d.Failure == "" && d.readsFile(sc.realPath(invalid.Source.File)) {
				d.Failure = invalid.Source.String() + " is invalid"
			}
		}
	}
}

func (sc *scanner) warnf(format string, args ...any) {
	sc.warnings = append(sc.warnings, fmt.Sprintf(format, args...))
}

// findDeployers selects the deployers of the mesh from an environment, the input or the target, in that order.
// All other deployers in the repository can share their files.
func (sc *scanner) findDeployers(ctx context.Context) error {
	sc.findLocalFiles(ctx)
	if sc.isScratchFile() {
		return sc.selectFromTarget(ctx, &view{})
	}
	var environments []*view
	for _, e := range sc.options.Environments {
		v, err := sc.addView(ctx, e.Name, e.Options)
		if err != nil {
			return fmt.Errorf("cannot render environment %s: %w", e.Name, err)
		}
		environments = append(environments, v)
	}
	own, err := sc.selectView(ctx, environments)
	if err != nil || own == nil && sc.isEverywhere {
		return err
	}
	surroundings, err := sc.viewSurroundings(ctx)
	if err != nil {
		return err
	}
	if own != nil {
		markRepeated(own.deployers)
		sc.active = filter(own.deployers, func(d *deployer) bool { return !d.isRepeated && sc.isActive(d) })
		sc.countAll(filter(own.deployers, isSelected))
	}
	if len(sc.active) > 0 || sc.isEverywhere {
		sc.selected = own
	} else if err := sc.selectFromTarget(ctx, surroundings); err != nil {
		return err
	}
	sc.countEnvironments(filter(environments, func(v *view) bool { return v != own }))
	if own != nil { // its other destinations, unless they are environments
		sc.countOthers(own)
	}
	sc.countOthers(surroundings)
	for _, d := range sc.active {
		sc.findTwin(d)
		sc.countValuesFiles(d)
	}
	sc.dropUnusedRoots()
	sc.markUnused(environments)
	return nil
}

func (sc *scanner) findLocalFiles(ctx context.Context) {
	top := sc.top()
	sc.local = render.FindLocalFiles(ctx, top.Key())
	if sc.isEverywhere || !top.InGit() || !source.Open(nil, sc.path).IsMissing() {
		return
	}
	name := sc.path
	if sc.IsDir {
		name += "/"
	}
	sc.local[sc.path] = len(gitignore.Matching(ctx, top.Key(), []string{name})) > 0
}

// isScratchFile reports a target file that Git ignores, so that no controller can read it, and that is no part of the input.
func (sc *scanner) isScratchFile() bool {
	isFromTarget := func(s Sidecar) bool { return sc.options.InManifests[s.Key()] && sc.realPath(s.Source.File) == sc.path }
	return !sc.IsDir && sc.local.Contains(sc.path) && !slices.ContainsFunc(sc.options.Mesh.Sidecars, isFromTarget)
}

func isSelected(d *deployer) bool { return d.Selected }

func (sc *scanner) addView(ctx context.Context, environment string, options render.Options) (v *view, err error) {
	v = &view{environment: environment, options: options}
	v.deployers, err = sc.render(ctx, v, nil)
	if err == nil {
		sc.views = append(sc.views, v)
	}
	return v, err
}

// isActive reports a selected deployer that has files in the target.
func (sc *scanner) isActive(d *deployer) bool {
	if !d.Selected {
		return false
	}
	for name := range d.reads {
		if sc.contains(name) {
			return true
		}
	}
	wouldReadTarget := d.readsFile(sc.path) || sc.IsDir && d.readsFile(slashpath.Join(sc.path, "*"))
	return sc.hasRootInTarget(d) || wouldReadTarget
}

func (w *workTree) hasRootInTarget(d *deployer) bool {
	return d.Selected && d.root.layout != render.NoRoot && w.contains(d.root.dir)
}

func (w *workTree) isInTarget(o *object) bool {
	return w.hasRootInTarget(o.deployer) || w.contains(o.path)
}

// selectView returns the environment or input whose deployers take the changes, or nil. It also finds the view of the mesh.
func (sc *scanner) selectView(ctx context.Context, environments []*view) (_ *view, err error) {
	using := filter(environments, func(v *view) bool { return slices.ContainsFunc(v.deployers, sc.isActive) })
	rooted := filter(environments, func(v *view) bool { return slices.ContainsFunc(v.deployers, sc.hasRootInTarget) })
	if i := slices.IndexFunc(environments, func(v *view) bool { return v.environment == sc.options.Selected }); i >= 0 {
		sc.input = environments[i]
		if len(using) > 0 && !slices.Contains(using, sc.input) {
			return nil, sc.ofOtherEnvironments(using)
		}
		return sc.input, nil
	}
	if options := sc.inputOptions(); len(options.Filenames)+len(options.Kustomizations)+len(options.Releases) > 0 {
		sc.input, err = sc.addView(ctx, "", options)
	}
	switch {
	case err != nil, sc.isEverywhere:
	case len(rooted) == 1:
		return rooted[0], nil
	case len(using) == 1:
		return using[0], nil
	case len(rooted) > 1 && (sc.input == nil || !slices.ContainsFunc(sc.input.deployers, sc.isActive)):
		return nil, fmt.Errorf("%s has the manifests of several environments (%s). Specify the directory of one, or add --environment",
			sc.label(), namesOf(rooted))
	}
	return sc.input, err
}

// ofOtherEnvironments rejects a target that the selected environment does not read.
func (sc *scanner) ofOtherEnvironments(using []*view) error {
	text := fmt.Sprintf("%s belongs to environment %s, but the input is environment %s. Specify a path of %[3]s, such as --update %s",
		sc.label(), namesOf(using), sc.options.Selected, shell.Quote(sc.nameOf(sc.top().Key())))
	var environments []string
	for _, v := range using {
		isDeployed := func(d *deployer) bool { return sc.isActive(d) && (!d.isAssumed() || sc.isSpecific(d)) }
		if slices.ContainsFunc(v.deployers, isDeployed) {
			return errors.New(text)
		}
		environments = append(environments, v.environment)
	}
	return fmt.Errorf("%s. To use it for %s instead, %s", text, sc.options.Selected, sc.excludeStep(sc.path, environments))
}

func namesOf(environments []*view) string {
	var names []string
	for _, v := range environments {
		names = append(names, v.environment)
	}
	return examples(names)
}

// optionsFor renders a path that the user did not name as input, so it downloads nothing unless that is allowed for every path.
func (sc *scanner) optionsFor(name string) render.Options {
	options := render.Options{Settings: sc.options.Input.Settings, Filenames: []string{name}, Recursive: true, Namespace: unknownNamespace}
	options.Values = nil
	options.Releases = nil
	options.Exclude = append([]string{"node_modules"}, sc.options.Exclude...)
	return options
}

// maxEntriesOutsideGit limits the search for other deployers, because the current directory can be anything.
const maxEntriesOutsideGit = 20_000

// viewSurroundings renders the whole repository, without downloads.
func (sc *scanner) viewSurroundings(ctx context.Context) (*view, error) {
	top := sc.top()
	dir := top.Key()
	switch {
	case sc.options.Extent == OnlyInput:
		return &view{}, nil
	case !sc.isEverywhere && sc.local.Contains(sc.path): // only other ignored files can refer to the target
		for dir = sc.path; sc.local.Contains(slashpath.Dir(dir)); {
			dir = slashpath.Dir(dir)
		}
	case top.InGit():
	case !sc.IsDir && !sc.options.Repairs && !sc.inputHasRoots():
		dir = slashpath.Dir(sc.path)
		if kustomize.File(top.At(dir)).IsZero() {
			return &view{}, nil
		}
	case hasTooManyEntries(dir):
		sc.warnf("%s is not a Git repository and has more than %d files, so it was not searched for other environments.",
			sc.labelOf(dir), maxEntriesOutsideGit)
		return &view{}, nil
	}
	options := sc.optionsFor(sc.nameOf(dir))
	options.Network = render.NetworkDenied
	if sc.options.Extent == OtherReaders {
		options.OnlyReadersOf = sc.filesOfViews()
	}
	v, err := sc.addView(ctx, "", options)
	if err != nil && ctx.Err() == nil {
		sc.unreadEnvironment = fmt.Sprintf("Fix the error that stopped the search for environments: %v.", err)
		sc.warnf("The repository was not searched for other environments: %v.", err)
		return &view{}, nil
	}
	return v, err
}

// filesOfViews returns a test for the files that the known views read, including all files of their charts.
func (sc *scanner) filesOfViews() func(name string) bool {
	isRead := map[string]bool{}
	for _, v := range sc.views {
		for _, d := range v.deployers {
			maps.Copy(isRead, d.reads)
		}
	}
	return func(name string) bool {
		isInChart := isRead[slashpath.Join(slashpath.Dir(name), "Chart.yaml")]
		return isInChart || slices.ContainsFunc(inputsFor(name), func(input string) bool { return isRead[input] })
	}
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
func (sc *scanner) selectFromTarget(ctx context.Context, surroundings *view) error {
	sc.active = filter(surroundings.deployers, func(d *deployer) bool {
		isEvidence := !d.isAssumed() || !d.isPlain() && (!sc.IsDir || source.Contains(d.root.dir, sc.path))
		return isEvidence && sc.isActive(d)
	})
	for _, d := range sc.active {
		d.isRepeated = slices.ContainsFunc(sc.active, func(other *deployer) bool { return !other.isRepeated && d.isBootstrapCopy(other) })
	}
	sc.countAll(sc.active)
	known := sc.active
	sc.active = filter(known, func(d *deployer) bool { return !d.isRepeated })
	target, err := sc.addView(ctx, "", sc.optionsFor(slashpath.Clean(sc.Name)))
	if err != nil {
		return err
	}
	for _, d := range target.deployers {
		isKnown := slices.ContainsFunc(known, func(other *deployer) bool { return other.includes(d) })
		if !isKnown && sc.isActive(d) {
			sc.active = append(sc.active, d)
			sc.count(d)
		}
	}
	return nil
}

// findGeneralDeployer decides whether the target takes every namespace: a file does, and so does a directory without workloads,
// controllers or nested roots.
func (sc *scanner) findGeneralDeployer() {
	if sc.isEverywhere {
		return
	}
	if sc.IsDir && (len(sc.besideWorkloads) > 0 || slices.ContainsFunc(sc.active, sc.isSpecific)) {
		return
	}
	for _, d := range sc.active {
		if !d.isPlain() || d.root.dir == sc.path || !sc.IsDir {
			sc.general = d
			return
		}
	}
	dir := sc.path
	if !sc.IsDir {
		dir = slashpath.Dir(sc.path)
	}
	layout := render.Root{Dir: source.Open(nil, ".").At(dir), Layout: render.PlainFiles}
	sc.general = sc.newDeployer(&view{}, &render.Deployer{Root: layout, Selected: true})
	sc.general.root.namespace = kustomize.Namespace(source.Open(nil, dir))
}

func (sc *scanner) isSpecific(d *deployer) bool {
	hasChart := slices.ContainsFunc(d.Unrendered, func(r release.Release) bool { return r.Chart != "" })
	hasNestedRoot := d.root.dir != sc.path && !d.isPlain()
	if sc.hasRootInTarget(d) && (hasChart || hasNestedRoot) {
		return true
	}
	return slices.ContainsFunc(sc.objectsOf(d), func(o *object) bool {
		return sc.isInTarget(o) && (isWorkload(o.id) || render.IsController(o.document))
	})
}

func filter[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(item T) bool { return !keep(item) })
}
