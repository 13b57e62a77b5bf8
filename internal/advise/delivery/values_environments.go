package delivery

import (
	"path"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
)

// This file protects the environments that neither the settings nor a controller shows, and that no rendering can therefore compare.
// A values file that a release overrides with another one is usually shared by all of its environments.

// spareUnlistedEnvironments drops the edits of such shared values, unless the change itself affects every environment.
func (pl *placer) spareUnlistedEnvironments(t *task) {
	t.methods = slices.DeleteFunc(t.methods, func(m method) bool {
		isUnsafe := (m.kind == editValue || m.kind == addEntries) && pl.reachesFurtherThanChange(t.deployer, m.file)
		if isUnsafe {
			t.reason = "the change is only for this environment, but an edit of " + m.file.name + " can also affect others"
		}
		return isUnsafe
	})
}

// ownFiles returns the layers that are whole files for only one release of an environment, lowest precedence first.
func (pl *placer) ownFiles(r *helmRelease) []layer {
	return filter(pl.layersOf(r), func(l layer) bool { return l.root == nil && !l.isShared && len(l.file.raw) > 0 })
}

func (pl *placer) reachesFurtherThanChange(d *deployer, f *file) bool {
	for _, r := range releasesOf(d) {
		own := pl.ownFiles(r)
		i := slices.IndexFunc(own, func(l layer) bool { return l.file == f })
		if i < 0 || i == len(own)-1 {
			continue
		}
		editsOverride, editsManifest := pl.extentOfChange(d.view)
		read := f.path
		if own[i].isDefault {
			read = slashpath.Join(path.Dir(read), "Chart.yaml")
		}
		showsOthers := slices.ContainsFunc(own[i+1:], pl.hasUnreadCounterpart)
		editsOwnOverride := editsOverride && len(pl.sharers(d, read)) == 0
		return editsOwnOverride || showsOthers && (editsOverride || editsManifest)
	}
	return false
}

// extentOfChange reports whether the change edits a values file that overrides another one,
// and whether a cause is in a manifest instead of values or a chart.
func (pl *placer) extentOfChange(v *view) (editsOverride, editsManifest bool) {
	isChanged := func(name string) bool { return slices.Contains(pl.options.Changed, pl.fromTop(name)) }
	for _, d := range filter(v.deployers, isSelected) {
		isValues := map[string]bool{}
		for _, r := range releasesOf(d) {
			for _, at := range r.ValuesFiles {
				isValues[pl.realPath(at.Key())] = true
			}
			for i, l := range pl.ownFiles(r) {
				editsOverride = editsOverride || i > 0 && isChanged(l.file.path)
			}
		}
		for name := range d.reads {
			isCause := isChanged(name) && slices.Contains(pl.options.Causes, pl.fromTop(name))
			isManifest := !isValues[name] && path.Base(name) != "Chart.yaml"
			editsManifest = editsManifest || isCause && isManifest
		}
	}
	return editsOverride, editsManifest
}

// hasUnreadCounterpart looks for values that nothing deploys: beside a layer's file, or with its name in a sibling directory.
func (pl *placer) hasUnreadCounterpart(l layer) bool {
	dir := slashpath.Dir(l.file.path)
	beside, _ := slashpath.Glob(slashpath.Join(dir, "*.y*ml")) // an invalid pattern matches nothing
	namesakes, _ := slashpath.Glob(slashpath.Join(slashpath.Dir(dir), "*", path.Base(l.file.path)))
	return slices.ContainsFunc(slices.Concat(beside, namesakes), func(name string) bool {
		isOfChart := path.Base(name) == "Chart.yaml" || path.Base(name) == "values.yaml" && slashpath.Dir(name) == dir
		isRelease := func(d *deployer) bool { return len(d.Installations) > 0 || !d.isPlain() || d.view.environment != "" }
		return !isOfChart && path.Base(name)[0] != '.' && !slices.ContainsFunc(pl.readers[name], isRelease)
	})
}
