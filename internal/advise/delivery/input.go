package delivery

import (
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// inputOptions omits snapshots and streams. For a manifest in a target directory, it adds what is deployed with that file:
// the kustomization or the Sidecars beside it.
func (sc *scanner) inputOptions() render.Options {
	options := sc.options.Input
	options.Filenames = nil
	directories := map[string]bool{}
	for _, pattern := range sc.options.Input.Filenames {
		matches, _ := slashpath.Glob(pattern) // reading the input has reported an invalid pattern
		if _, err := os.Stat(pattern); err == nil {
			matches = []string{pattern}
		}
		for _, name := range matches {
			isInTarget := sc.IsDir && !sc.isEverywhere && sc.contains(sc.realPath(name))
			if isManifest(name) && isInTarget {
				directories[slashpath.Dir(name)] = true
			}
			if isManifest(name) || isDirectory(name) || sc.realPath(name) == sc.path {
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
			return slices.ContainsFunc(included, func(at source.Path) bool { return sc.realPath(at.Key()) == sc.realPath(name) })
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
	return render.IsManifestName(name) && isRegularFile(name)
}

func filesWithSidecars(dir string) (names []string) {
	entries, _ := os.ReadDir(dir) // the input has read a file in it
	for _, entry := range entries {
		name := slashpath.Join(dir, entry.Name())
		if !isManifest(name) {
			continue
		}
		if text, _ := source.Open(nil, name).Read(); sidecarKind.Match(text) {
			names = append(names, name)
		}
	}
	return names
}

// checkInput rejects a target that belongs to another environment than the input's manifests.
// A single file or a snapshot can stand for any cluster, so it shows nothing.
func (sc *scanner) checkInput() error {
	if sc.input == nil || sc.input == sc.selected || slices.ContainsFunc(sc.active, sc.isInInput) {
		return nil
	}
	for _, d := range sc.active {
		for _, other := range filter(sc.input.deployers, isSelected) {
			isNamedFile := other.isPlain() && slices.Contains(sc.input.options.Filenames, other.Files[0].Name)
			isComparable := !other.isPlain() || d.isPlain() && !isNamedFile && len(sc.workloads) > 0
			areControllers := !d.isAssumed() && !other.isAssumed()
			if areControllers || isComparable && slices.ContainsFunc(sc.objectsOf(other), sc.isWorkloadOfTarget) {
				return fmt.Errorf("%s is deployed by %s, but the input is another environment, with %s. "+
					"Specify a path that the input deploys, or add this one to the input", sc.label(), sc.describe(d), sc.describe(other))
			}
		}
	}
	return nil
}

func (sc *scanner) isWorkloadOfTarget(o *object) bool {
	return isWorkload(o.id) && len(sc.objects[o.id]) > 0
}

func (inv *inventory) isInInput(d *deployer) bool {
	if d.view.environment != "" && inv.input.environment != "" {
		return d.view == inv.input
	}
	return d.view == inv.input || slices.ContainsFunc(inv.input.deployers, func(other *deployer) bool {
		return other.Selected && d.includes(other)
	})
}

// inputHasRoots reports whether the input shows how its environment is deployed.
func (inv *inventory) inputHasRoots() bool {
	hasRoot := func(d *deployer) bool { return !d.isPlain() }
	return inv.input != nil && (inv.input.environment != "" || slices.ContainsFunc(inv.input.deployers, hasRoot))
}

// deploysLooseFiles reports whether a view shows that its manifests are deployed even if no controller refers to them.
// Only an Application can deploy to the cluster of an environment that is selected by its destination.
func (inv *inventory) deploysLooseFiles(v *view) bool {
	return (v == inv.input || v.environment != "") && v.options.Destination == ""
}
