package delivery

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/reconciler"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// tenant is a deployer that has workloads in a namespace, or a source that is not rendered.
type tenant struct {
	*deployer
	workloads []source.ID // as rendered, or as the mesh attributes them to the deployer
	// isConfirmed reports that the mesh names the deployer as the manager of a workload.
	isConfirmed bool
	// unrendered is the name of a chart or source in the namespace that is not available, or "".
	unrendered string
}

// tenants are the deployers of a namespace.
type tenants []*tenant

// isRelease reports whether some workloads come from a chart, or from outside the repository.
func (t *tenant) isRelease() bool {
	return t.unrendered != "" || t.root.layout == render.Chart || t.root.layout == render.NoRoot
}

// declaration returns the manifest that declares a release, in the nearest deployer that has a root. It can be nil.
func (w *workTree) declaration(t *tenant) *object {
	if t.root.layout == render.Kustomization || t.root.layout == render.PlainFiles { // it has helmCharts, or several sources
		return &object{deployer: t.deployer, path: slashpath.Join(t.root.dir, "*")}
	}
	for d := t.deployer; d.parent != nil; d = d.parent {
		if d.parent.root.layout != render.NoRoot {
			return &object{deployer: d.parent, path: w.realPath(d.Manifest.Source.File)}
		}
	}
	return nil
}

// preferring returns the tenants that pass a test, or all if none does.
func (list tenants) preferring(test func(*tenant) bool) tenants {
	if preferred := filter(list, test); len(preferred) > 0 {
		return preferred
	}
	return list
}

func isConfirmed(t *tenant) bool { return t.isConfirmed }

// indexTenants records the namespaces of each deployer in a view.
func (sc *scanner) indexTenants(v *view) {
	managed := map[string][]*snapshot.Workload{} // by the name of the manager
	for i := range sc.options.Mesh.Workloads {
		if w := &sc.options.Mesh.Workloads[i]; w.ManagedBy != nil {
			managed[w.ManagedBy.Name] = append(managed[w.ManagedBy.Name], w)
		}
	}
	v.tenants = map[string]tenants{}
	for _, d := range filter(v.deployers, func(d *deployer) bool { return d.Selected && !d.isRepeated }) {
		for namespace, t := range tenantsOf(d, managed[cmp.Or(d.Controller, &result.Ref{}).Name]) {
			v.tenants[namespace] = append(v.tenants[namespace], t)
		}
	}
}

func tenantsOf(d *deployer, managed []*snapshot.Workload) map[string]*tenant {
	byNamespace := map[string]*tenant{}
	in := func(namespace string) *tenant {
		byNamespace[namespace] = cmp.Or(byNamespace[namespace], &tenant{deployer: d})
		return byNamespace[namespace]
	}
	for i := range d.Documents {
		if id := d.Documents[i].ID; isWorkload(id) {
			in(id.Namespace).workloads = append(in(id.Namespace).workloads, source.ID{Kind: id.Kind, Name: id.Name})
		}
	}
	for i := range d.Unrendered {
		for _, namespace := range d.Unrendered[i].Namespaces() {
			in(namespace).unrendered = d.Unrendered[i].Name
		}
	}
	for _, w := range managed {
		if !d.is(w.ManagedBy) || byNamespace[w.Namespace] == nil && len(d.Unrendered) == 0 {
			continue
		}
		t := in(w.Namespace)
		t.isConfirmed = true
		if id := (source.ID{Kind: w.Kind, Name: w.Name}); len(d.Unrendered) > 0 && !slices.Contains(t.workloads, id) {
			t.workloads = append(t.workloads, id)
			t.unrendered = cmp.Or(t.unrendered, d.Unrendered[0].Name)
		}
	}
	return byNamespace
}

// releasesIn returns the releases of a namespace that belong to the environment of the target.
func (inv *inventory) releasesIn(namespace string) (releases tenants) {
	for _, v := range inv.views {
		for _, t := range filter(v.tenants[namespace], (*tenant).isRelease) {
			isRelated := func(d *deployer) bool {
				return d == t.deployer || t.descendsFrom(d) || d.parent != nil && t.descendsFrom(d.parent)
			}
			if v == inv.selected || slices.ContainsFunc(inv.active, isRelated) {
				releases = append(releases, t)
			}
		}
	}
	return releases
}

// releaseOf returns the release that deploys an object, or probably does. It can be nil.
func (inv *inventory) releaseOf(id source.ID) *tenant {
	releases := inv.releasesIn(cmp.Or(id.Namespace, id.Name)).preferring(isConfirmed)
	for _, t := range releases {
		if t.defines(id) {
			return t
		}
	}
	manager := inv.managerOf(id)
	isNamed := manager != nil && manager.Name != "" && manager.Kind != reconciler.HelmRelease
	candidates := tenants(filter(releases, func(t *tenant) bool {
		return t.unrendered != "" && (t.is(manager) || id.Kind != "Namespace" && (!isNamed || t.isAssumed()))
	}))
	return cmp.Or(candidates.preferring(func(t *tenant) bool { return strings.Contains(id.Name, t.unrendered) })...)
}

// defines ignores the namespace that a deployer gives to a Namespace.
func (d *deployer) defines(id source.ID) bool {
	return slices.ContainsFunc(d.Documents, func(doc source.Document) bool {
		return doc.ID == id || id.Kind == "Namespace" && doc.Kind == id.Kind && doc.Name == id.Name
	})
}

// managerOf returns the reconciler that the mesh names for an object, or nil.
func (inv *inventory) managerOf(id source.ID) *result.Ref {
	for _, table := range inv.options.Mesh.Tables() {
		if meta := table.Find(snapshot.Key{Kind: id.Kind, Namespace: id.Namespace, Name: id.Name}); meta != nil {
			return meta.ManagedBy
		}
	}
	return nil
}

// findForeignManagers records the controller that the mesh names for a chart or directory that nothing in the repository refers to.
func (sc *scanner) findForeignManagers() {
	for _, d := range sc.active {
		isNamedDirectory := d.root.layout == render.PlainFiles && d.view == sc.selected
		if !d.isAssumed() || d.twin != nil || d.root.layout == render.Kustomization || isNamedDirectory {
			continue
		}
		for _, o := range filter(sc.objectsOf(d), func(o *object) bool { return isWorkload(o.id) }) {
			manager := sc.managerOf(o.id)
			if manager != nil && (manager.Kind != reconciler.HelmRelease || d.root.layout != render.Chart) {
				d.foreignManager = manager
			}
		}
	}
}
