package delivery

import (
	"bytes"
	"cmp"
	"maps"
	"path"
	"reflect"
	"regexp"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
)

func (pl *placer) placeEdit(c *Change, o *object) (*placement, *Refusal) {
	if d := o.deployer; d.Failure != "" {
		return nil, c.refuse("Its deployer, %s, cannot be rendered: %s. Fix that first.", pl.describe(d), d.Failure)
	}
	if c.Hosts != nil {
		return pl.placeHosts(c, o)
	}
	if refusal := cmp.Or(checkSelector(c, o), pl.checkPodsAreKnown(c)); refusal != nil {
		return nil, refusal
	}
	if o.isManagedNamespace() {
		return pl.placeManagedNamespace(c, o)
	}
	p := &placement{Change: c, deployer: o.deployer, existing: o}
	refusal := pl.addManifestEdit(p)
	if k := pl.kustomizationOf(o.deployer, o.deployer.root.dir); k != nil {
		if blocked := pl.cannotWrite(c, o.deployer, k); blocked != nil {
			refusal = blocked
		} else {
			pl.addPatches(p, k)
		}
	}
	if len(p.methods) == 0 {
		return nil, refusal
	}
	return p, nil
}

// addManifestEdit adds the method that edits the defining file, or explains why there is none.
func (pl *placer) addManifestEdit(p *placement) *Refusal {
	o := p.existing
	if !isRegularFile(o.path) {
		return p.refuseEdit("It comes from a remote source.", pl.valuesOf(o.deployer))
	}
	f := pl.fileAt(o.path)
	refusal := pl.cannotWrite(p.Change, o.deployer, f)
	at, found := f.find(o)
	switch rendered := o.value(); {
	case refusal != nil && refusal.SharedWith != "":
	case !found, p.isRepair && f.isTemplate():
		return p.refuseEdit(f.name+" is a template, which --update does not edit.", f.name+" or "+pl.valuesOf(o.deployer))
	case refusal != nil:
	case !p.Delete && isOverridden(f.at(at).fields, rendered, p.edited(rendered)):
		return p.refuseEdit("A patch or template sets the fields that must change in "+f.name+".", pl.valuesOf(o.deployer))
	default:
		p.methods = append(p.methods, method{kind: editManifest, file: f, position: at})
	}
	return refusal
}

// isOverridden reports whether an edit changes a value that does not come from the manifest. Only a rendering can tell that of a list.
func isOverridden(written, rendered, edited map[string]any) bool {
	for key, value := range rendered {
		switch value := value.(type) {
		case []any:
		case map[string]any:
			if isOverridden(fieldsAt(written, key), value, fieldsAt(edited, key)) {
				return true
			}
		default:
			if value != edited[key] && value != written[key] {
				return true
			}
		}
	}
	return false
}

// addPatches adds a method for each target that might select the object, the narrowest first.
// Patches see the name and namespace from before the root's transformers, and a target that matches nothing is no error.
func (pl *placer) addPatches(p *placement, kustomization *file) {
	o := p.existing
	rendered := o.document.ID
	written := rendered
	if m := pl.manifestOf(o); m != nil {
		written = m.id
	}
	namespaces := []string{rendered.Namespace, written.Namespace, ""}
	if o.deployer.root.namespace != "" { // the kind and name are then unique
		namespaces = []string{""}
	}
	for _, namespace := range slices.Compact(namespaces) {
		for _, name := range slices.Compact([]string{rendered.Name, written.Name}) {
			target := map[string]any{"kind": rendered.Kind, "name": regexp.QuoteMeta(name)}
			if rendered.Group != "" {
				target["group"] = rendered.Group
			}
			if namespace != "" && rendered.Kind != "Namespace" {
				target["namespace"] = namespace
			}
			if bytes.Contains(kustomization.raw, []byte(patchName)) {
				p.methods = append(p.methods, method{kind: appendPatch, file: kustomization, target: target, extendsEarlier: true})
			}
			p.methods = append(p.methods, method{kind: appendPatch, file: kustomization, target: target})
		}
	}
}

// placeHosts edits a Sidecar where its hosts are set. It never adds a patch, which would hide later edits of the base.
func (pl *placer) placeHosts(c *Change, o *object) (*placement, *Refusal) {
	m, refusal := pl.findHosts(c, o)
	if refusal != nil {
		return nil, refusal
	}
	refusal = pl.cannotWrite(c, o.deployer, m.file)
	if refusal != nil {
		return nil, refusal
	}
	return &placement{Change: c, deployer: o.deployer, existing: o, methods: []method{m}, sharers: pl.sharers(o.deployer, m.file.path)}, nil
}

func (pl *placer) findHosts(c *Change, o *object) (method, *Refusal) {
	rendered := listenersOf(o.value())
	if m, found := pl.findPatchOfHosts(o, rendered); found {
		return m, nil
	}
	if !isRegularFile(o.path) {
		return method{}, c.refuseEdit("It comes from a remote source.", pl.valuesOf(o.deployer))
	}
	f := pl.fileAt(o.path)
	at, found := f.find(o)
	switch {
	case !found && f.err != nil:
		return method{}, c.refuse("%v.", f.err)
	case !found || !reflect.DeepEqual(listenersOf(f.at(at).fields), rendered):
		return method{}, c.refuse("In %s, a patch or template changes the hosts of %s. %s.",
			pl.describe(o.deployer), o.document.Source, editByHand)
	}
	return method{kind: editHosts, file: f, position: at}, nil
}

// findPatchOfHosts returns the last strategic merge patch of the root that sets a Sidecar's listeners.
func (pl *placer) findPatchOfHosts(o *object, rendered []any) (m method, found bool) {
	k := pl.kustomizationOf(o.deployer, o.deployer.root.dir)
	if k == nil || len(rendered) == 0 {
		return m, false
	}
	fields := k.kustomizationFields()
	setsHosts := func(patch *manifest, target map[string]any) bool {
		name, _ := target["name"].(string)
		isSelected := target != nil && name == "" || mightRenderAs(cmp.Or(name, patch.id.Name), o.document.Name)
		return isSidecar(patch.id) && isSelected && reflect.DeepEqual(listenersOf(patch.fields), rendered)
	}
	for i, entry := range slices.Concat(itemsAt(fields, "patches"), itemsAt(fields, "patchesStrategicMerge")) {
		patch, _ := entry.(map[string]any)
		name, isName := entry.(string)
		if !isName {
			name, _ = patch["path"].(string)
		}
		text, _ := patch["patch"].(string)
		if _, _, inline, _ := parseDocument(text); len(inline) == 1 && setsHosts(&inline[0], fieldsAt(patch, "target")) {
			m = method{kind: editInlinePatch, file: k, patch: i}
		}
		if at := slashpath.Join(path.Dir(k.path), name); isRegularFile(at) {
			f := pl.fileAt(pl.realPath(at))
			for j, d := range f.documents {
				if len(d.manifests) == 1 && setsHosts(&d.manifests[0], fieldsAt(patch, "target")) {
					m = method{kind: editHosts, file: f, position: position{document: j}}
				}
			}
		}
	}
	return m, m.file != nil
}

// kustomizationFields returns a copy of the top-level fields.
func (f *file) kustomizationFields() map[string]any {
	for _, d := range f.documents {
		if fields, ok := d.value.(map[string]any); ok {
			return maps.Clone(fields)
		}
	}
	return map[string]any{}
}

func itemsAt(fields map[string]any, key string) []any {
	items, _ := fields[key].([]any)
	return items
}

func listenersOf(sidecar map[string]any) []any { return itemsAt(fieldsAt(sidecar, "spec"), "egress") }

// checkPodsAreKnown refuses to relabel a Namespace in which a release has pods that nothing shows.
func (pl *placer) checkPodsAreKnown(c *Change) *Refusal {
	if c.Object.Kind != "Namespace" || pl.options.Mesh.Running() || pl.isEverywhere {
		return nil
	}
	for _, t := range pl.releasesIn(c.Object.Name) {
		if t.view == pl.input && len(t.workloads) == 0 {
			return c.refuse("Its labels would also move the pods of %s, which is not rendered. "+
				"Add --on live or --on with a snapshot, or download the chart with --allow-network.", pl.describe(t.deployer))
		}
	}
	return nil
}
