package delivery

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamledit"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// placeEdits tries the patches and values that spell out the edited list, then the manifest, and then a new patch.
func (pl *placer) placeEdits(t *task, o *object) {
	t.deployer, t.existing, t.Object = o.deployer, o, o.id
	t.Edit = func(object map[string]any) { applyEdits(t.edits, object) }
	isDefinition := func(f *file) bool {
		return slices.ContainsFunc(pl.objectsOf(o.deployer), func(other *object) bool { return other.path == f.path })
	}
	isOtherResource := func(m manifest) bool {
		isOtherRelease := m.id.Kind == o.deployer.Manifest.Kind && m.id.Kind != "Kustomization" && !o.deployer.isDeclaredBy(m.id)
		return isOtherRelease || m.id.Kind == o.id.Kind && !mightRenderAs(m.id.Name, o.id.Name)
	}
	inputs := slices.DeleteFunc(pl.editableInputs(t.Change, o.deployer), isDefinition)
	for _, r := range changedLists(o.value(), t.edited(o.value())) {
		for _, f := range inputs {
			for i, d := range f.documents {
				if r.occursIn(d.value) && !slices.ContainsFunc(d.manifests, isOtherResource) {
					t.methods = append(t.methods, method{kind: editValue, file: f, position: position{document: i}, rewrite: r.applyTo})
				}
			}
		}
	}
	if p, refusal := pl.placeEdit(t.Change, o); refusal == nil {
		t.methods = append(t.methods, p.methods...)
	}
	for _, e := range t.edits {
		t.methods = slices.DeleteFunc(t.methods, func(m method) bool { return pl.bindsChart(o.deployer, m.file, e.Object.Namespace, e.YAML) })
	}
}

// editableInputs returns the YAML files of a deployer: its manifests, patches and values.
func (pl *placer) editableInputs(c *Change, d *deployer) (files []*file) {
	names := slices.Sorted(maps.Keys(d.reads))
	for _, r := range releasesOf(d) {
		for _, l := range slices.Backward(pl.layersOf(r)) {
			if l.root != nil && l.values() != nil {
				names = append(names, l.file.path)
			}
		}
	}
	if d.root.layout == render.Chart && !pl.servesOtherReleases(d) {
		names = append(names, slashpath.Join(d.root.dir, "values.yaml"))
	}
	for _, name := range names {
		if !isManifest(name) || path.Base(name) == "Chart.yaml" {
			continue
		}
		if f := pl.fileAt(name); !slices.Contains(files, f) && pl.cannotWrite(c, d, f) == nil {
			files = append(files, f)
		}
	}
	return files
}

// servesOtherReleases reports a chart that deploys several applications, whose templates suit no single one.
func (pl *placer) servesOtherReleases(d *deployer) bool {
	isInEnvironment := func(other *deployer) bool { return other.view == d.view }
	return d.root.layout == render.Chart && slices.ContainsFunc(pl.sharers(d, slashpath.Join(d.root.dir, "Chart.yaml")), isInEnvironment)
}

// bindsChart reports whether adding a text to a file of a chart would be the first to spell out a release's namespace there.
// Every release reads that file, even one that nothing declares. The defaults are exempt if the chart seems to have no such release.
func (pl *placer) bindsChart(d *deployer, f *file, namespace, added string) bool {
	word := regexp.MustCompile(`(?:^|[^\w-])` + regexp.QuoteMeta(namespace) + `(?:[^\w-]|$)`)
	if d.root.layout != render.Chart || !word.MatchString(added) || word.Match(f.raw) {
		return false
	}
	chart := slashpath.Join(d.root.dir, "Chart.yaml")
	if f.path != slashpath.Join(d.root.dir, "values.yaml") {
		return slices.Contains(inputsFor(f.path), chart)
	}
	hasValues := slices.ContainsFunc(d.Installations, func(in render.Installation) bool { return len(in.ValuesFiles) > 0 })
	hasVariants := hasValues || len(d.Root.Dir.Join("values[-_.]*.y*ml").Glob()) > 0
	isCompared := func(other *deployer) bool { return len(other.Installations) > 0 && !other.isAssumed() }
	return hasVariants && !slices.ContainsFunc(pl.sharers(d, chart), isCompared)
}

// ownersOf returns the workload that a new resource configures, and then a similar resource in its namespace.
// There is no second place if a chart makes that kind for many applications, because its values are then the only right one.
// No chart takes a new resource, so that of a chart's only release can also go beside its Namespace.
func (pl *placer) ownersOf(t *task, neighbors, all []*object) []*object {
	name := t.edits[0].Beside
	hasKind := func(o *object) bool { return o.id.Kind == t.Object.Kind }
	owner := cmp.Or(slices.Concat(
		filter(neighbors, func(o *object) bool { return isWorkload(o.id) && o.id.Name == name }),
		filter(neighbors, func(o *object) bool { return o.id.Kind == "Service" && o.id.Name == cmp.Or(name, t.Object.Name) }),
		filter(neighbors, func(o *object) bool { return o.id.Name == name }), // a custom resource with a pod template
		filter(neighbors, func(o *object) bool { return name == "" && (hasKind(o) || isWorkload(o.id)) }))...)
	isFromSameChart := func(o *object) bool { return o.deployer.root.dir == owner.deployer.root.dir && hasKind(o) }
	if owner != nil && pl.servesOtherReleases(owner.deployer) && slices.ContainsFunc(all, isFromSameChart) {
		return []*object{owner}
	}
	isAlike := func(o *object) bool {
		return isIstioGroup(o.id.Group) && strings.Contains(t.edits[0].YAML, ".istio.io/v")
	}
	others := slices.Concat(filter(neighbors, hasKind), filter(neighbors, isAlike))
	if owner != nil && owner.deployer.root.layout == render.Chart && !pl.servesOtherReleases(owner.deployer) {
		namespace := t.edits[0].Object.Namespace
		others = append(others, filter(all, func(o *object) bool { return o.id.Kind == "Namespace" && o.id.Name == namespace })...)
	}
	others = filter(others, func(o *object) bool { return !o.deployer.isChart() })
	return filter([]*object{owner, cmp.Or(others...)}, func(o *object) bool { return o != nil })
}

// placeBeside tries a new file beside a resource, or otherwise that resource's file, and then the root of its deployer.
// The new resource has a namespace only if its neighbor needs one too.
func (pl *placer) placeBeside(t *task, owner *object) {
	value := map[string]any{}
	applyEdits(t.edits, value)
	d, own := owner.deployer, pl.fileAt(owner.path)
	t.deployer, t.Object = d, idOf(value)
	isNamespaced := owner.id.Kind != "Namespace"
	if isNamespaced {
		t.Object.Namespace = owner.document.Namespace
	}
	t.Manifest = yamledit.Format(value, string(own.raw))
	delete(fieldsAt(value, "metadata"), "namespace")
	withoutNamespace := yamledit.Format(value, string(own.raw))
	written := pl.manifestOf(owner)
	omitsNamespace := isNamespaced && written != nil && written.id.Namespace == ""
	add := func(text string, addMethods func()) {
		known := len(t.methods)
		addMethods()
		for i := range t.methods[known:] {
			t.methods[known+i].text = text
		}
	}
	if written != nil && !own.isTemplate() && !d.isChart() {
		text := t.Manifest
		if omitsNamespace {
			text = withoutNamespace
		}
		add(text, func() { pl.addFilesBeside(t, own) })
	}
	isInRoot := d.root.layout == render.Kustomization && slashpath.Dir(own.path) == d.root.dir && len(t.methods) > 0
	if !isInRoot && d.root.layout == render.Kustomization {
		text := t.Manifest
		if d.root.namespace != "" || omitsNamespace && owner.document.Namespace == d.view.options.Namespace {
			text = withoutNamespace
		}
		add(text, func() { _ = pl.addFiles(t.placement, &candidate{near: owner}, t.fileName()) }) // obstacleOf gives the reason
	}
	if len(t.methods) > 0 && pl.checkAccepted(t.placement) != nil {
		t.methods = nil
	}
}

func (t *task) fileName() string { return t.Object.Name + "-" + strings.ToLower(t.Object.Kind) }

// addFilesBeside adds the methods for a new file in the directory of a manifest, and for that manifest's own file.
func (pl *placer) addFilesBeside(t *task, own *file) {
	d, dir := t.deployer, slashpath.Dir(own.path)
	var list *file
	for at := dir; list == nil && at != slashpath.Dir(at); at = slashpath.Dir(at) {
		list = pl.kustomizationOf(d, at)
	}
	includesDirectory := func(name string) bool { return isDirectory(name) && source.Contains(pl.realPath(name), dir) }
	isRead := !d.isPlain() || slices.ContainsFunc(d.view.options.Filenames, includesDirectory)
	if isRead && (list == nil || pl.cannotWrite(t.Change, d, list) == nil) {
		_ = pl.addFile(t.placement, pl.fileAt(slashpath.Join(dir, t.fileName()+".yaml")), list) // obstacleOf gives the reason
	}
	if list == nil {
		_ = pl.addFile(t.placement, own, nil)
	}
}
