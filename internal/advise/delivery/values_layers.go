package delivery

import (
	"maps"
	"path"
	"reflect"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/reconciler"
)

// A layer is a place in a file that has values of a release.
type layer struct {
	file     *file
	document int
	root     valuePath
	// isShared is true if other releases in the same environment read it. isDefault marks the chart's values.yaml.
	isShared, isDefault bool
}

func (l layer) values() any { return l.root.in(l.file.documents[l.document].value) }

// lineage returns a deployer and those that deploy it, in that order.
func (d *deployer) lineage() (list []*deployer) {
	for ; d != nil && !slices.Contains(list, d); d = d.parent {
		list = append(list, d)
	}
	return list
}

// layersOf returns the places of a release's values, lowest precedence first.
func (pl *placer) layersOf(r *helmRelease) (layers []layer) {
	d := r.deployer
	add := func(name string, isDefault bool) {
		if !isManifest(name) {
			return
		}
		f, read := pl.fileAt(name), name
		if isDefault {
			read = slashpath.Join(path.Dir(name), "Chart.yaml")
		}
		isOtherRelease := func(other *deployer) bool { return other.view == d.view && len(other.Installations) > 0 }
		isShared := slices.ContainsFunc(pl.sharers(d, read), isOtherRelease)
		first := slices.IndexFunc(f.documents, func(doc *document) bool { return doc.value != nil })
		layers = append(layers, layer{file: f, document: max(0, first), isShared: isShared, isDefault: isDefault})
	}
	add(pl.realPath(r.Dir.Join("values.yaml").Key()), true)
	for _, at := range r.ValuesFiles {
		add(pl.realPath(at.Key()), false)
	}
	for _, f := range pl.declaringFiles(d) {
		for i, doc := range f.documents {
			for _, root := range d.inlineRoots(nil, doc.value, kustomize.IsFileName(path.Base(f.path))) {
				layers = append(layers, layer{file: f, document: i, root: root})
			}
		}
	}
	return layers
}

// declaringFiles returns the files that can declare or patch a release: that of its controller, and then those of its parent.
func (pl *placer) declaringFiles(d *deployer) (files []*file) {
	var names []string
	for _, each := range slices.Backward(d.lineage()) {
		if each.Manifest.Source.File != "" {
			names = append(names, pl.realPath(each.Manifest.Source.File))
		}
	}
	if builder := d.parent; d.root.layout == render.Kustomization {
		names = append(names, slices.Sorted(maps.Keys(d.reads))...)
	} else if builder != nil && !builder.isPlain() {
		names = append(names, slices.Sorted(maps.Keys(builder.reads))...)
	}
	for _, name := range filter(names, isManifest) {
		if f := pl.fileAt(name); !slices.Contains(files, f) && !f.isTemplate() {
			files = append(files, f)
		}
	}
	return files
}

// isDeclaredBy reports whether a manifest might declare or patch the deployer, or one that generates it.
func (d *deployer) isDeclaredBy(id source.ID) bool {
	return slices.ContainsFunc(d.lineage(), func(each *deployer) bool {
		return id.Kind != "" && id.Kind == each.Manifest.Kind && mightRenderAs(id.Name, each.Manifest.Name)
	})
}

// inlineRoots returns the paths of the values in a controller's manifest, or in the charts and inline patches of a kustomization.
func (d *deployer) inlineRoots(start valuePath, document any, isKustomization bool) (roots []valuePath) {
	fields, _ := document.(map[string]any)
	switch id := idOf(fields); {
	case !isKustomization && !d.isDeclaredBy(id):
		return nil
	case id.Kind == reconciler.FluxHelmRelease:
		return []valuePath{start.with("spec", "values")}
	}
	start.walk(document, func(at valuePath, value any) {
		if len(at) < len(start)+2 {
			return
		}
		switch key, parent := at[len(at)-1], at[len(at)-2]; {
		case key == "valuesObject" && parent == "helm", key == "valuesInline":
			roots = append(roots, at)
		case key == "values" && parent == "helm" && embeddedIn(value) != nil:
			roots = append(roots, at.with(embeddedYAML{}))
		case key == "patch" && isKustomization:
			roots = append(roots, d.inlineRoots(at.with(embeddedYAML{}), embeddedIn(value), false)...)
		}
	})
	return roots
}

// layersFor returns the layers in which a new entry of a list might take effect for only one release, the best first.
// It never copies a list that the release has already, because the copy would hide later edits of the original.
// added is the text of the entry, for a resource in a namespace. Both can be empty.
func (pl *placer) layersFor(r *helmRelease, list valuePath, namespace, added string) (layers []layer) {
	all := pl.layersOf(r)
	own := filter(all, func(l layer) bool { return !l.isShared && !pl.bindsChart(r.deployer, l.file, namespace, added) })
	effective, _ := list.outermost().in(r.values).([]any)
	hasList := func(l layer) bool { return list.outermost().in(l.values()) != nil }
	for _, l := range slices.Backward(own) {
		if hasList(l) && (!l.isDefault || len(effective) > 0) {
			layers = append(layers, l)
		}
	}
	isEffective := func(l layer) bool { return reflect.DeepEqual(list.outermost().in(l.values()), any(effective)) }
	isWrittenElsewhere := !slices.ContainsFunc(all, isEffective) && r.Dir.IsDir() // such as in a ConfigMap
	isInherited := !slices.ContainsFunc(own, hasList) && !isWrittenElsewhere
	if len(effective) == 0 || isInherited {
		layers = append(layers, filter(own, func(l layer) bool { return !l.isDefault && !hasList(l) })...)
	}
	if len(effective) == 0 && len(layers) == 0 {
		return own
	}
	return layers
}

// fileOfList returns the release's own file that has the effective version of a list, or "". An edit of any other file
// would have no effect, or would replace that list.
func (pl *placer) fileOfList(r *helmRelease, list valuePath) string {
	effective, _ := list.outermost().in(r.values).([]any)
	for _, l := range slices.Backward(pl.layersOf(r)) {
		written := list.outermost().in(l.values())
		if written == nil {
			continue
		}
		if len(effective) > 0 && !l.isShared && reflect.DeepEqual(written, any(effective)) {
			return l.file.name
		}
		break
	}
	return ""
}
