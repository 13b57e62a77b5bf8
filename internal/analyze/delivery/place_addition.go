package delivery

import (
	"cmp"
	"maps"
	"path"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/shared/reconciler"
)

// placeAddition uses the deployer of the namespace's Sidecars, so that they are applied together, or else that of its workloads.
func (pl *placer) placeAddition(c *Change, suffix string) (*placement, *Refusal) {
	if c.Manifest == "" {
		return nil, pl.notDefined(c)
	}
	if refusal := pl.cannotCopy(c); refusal != nil {
		return nil, refusal
	}
	var first *Refusal
	for _, near := range pl.neighbors(c.namespace()) {
		p := &placement{Change: c, deployer: near.deployer}
		refusal := pl.addFiles(p, near, suffix)
		if len(p.methods) > 0 && pl.unreadable != "" && c.Hosts != nil {
			return nil, c.refuse("A file in %s cannot be edited, and might already define it. Fix that file, or specify another path.",
				pl.label())
		}
		if len(p.methods) > 0 {
			return p, nil
		}
		first = cmp.Or(first, refusal)
	}
	if first == nil {
		first = pl.noDeployer(c)
	}
	return nil, first
}

// neighbors returns an object of each deployer that can take a new object of a namespace, in the order of preference.
func (pl *placer) neighbors(namespace string) []*object {
	list := filter(pl.sidecars[namespace], func(o *object) bool { return pl.contains(o.path) })
	list = slices.CompactFunc(list, func(a, b *object) bool { return a.path == b.path })
	if w := pl.mainWorkload(namespace); w != nil && pl.IsDir {
		list = append(list, w)
	}
	for _, d := range pl.besideWorkloads[namespace] {
		list = append(list, &object{deployer: d, path: path.Join(d.root.dir, "*")})
	}
	if pl.general != nil {
		list = append(list, &object{deployer: pl.general, path: path.Join(pl.path, "*")})
	}
	return list
}

// mainWorkload returns a workload of the deployer that has most of a namespace's meshed workloads, or nil. It prefers a controller.
func (inv *inventory) mainWorkload(namespace string) *object {
	workloads := filter(inv.workloads[namespace], inv.isInTarget)
	if len(workloads) == 0 {
		return nil
	}
	meshed := map[*deployer]int{}
	for _, w := range workloads {
		if inv.inMesh[w.id.Name][namespace] {
			meshed[w.deployer]++
		}
	}
	rank := func(w *object) []int {
		hasController := 0
		if !w.deployer.evidence().isAssumed() {
			hasController = 1
		}
		return []int{min(meshed[w.deployer], 1), hasController, meshed[w.deployer]}
	}
	return slices.MaxFunc(workloads, func(a, b *object) int { return slices.Compare(rank(a), rank(b)) })
}

// addFiles adds a method for each file of a deployer that can take a new object, and explains why the last cannot.
func (pl *placer) addFiles(p *placement, near *object, suffix string) *Refusal {
	d := p.deployer
	if d.Failure != "" {
		return p.refuse("Its deployer, %s, cannot be rendered: %s. Fix that first.", pl.describe(d), d.Failure)
	}
	at := pl.rootFor(d, path.Dir(near.path))
	if supplied := cmp.Or(at.namespace, pl.namespaceOfTargetFile(p.namespace())); supplied != "" && supplied != p.namespace() {
		return p.skip("The resources in %s get the namespace %s when they are deployed. Update another path with -n %s.",
			pl.label(), supplied, p.namespace())
	}
	if !pl.IsDir {
		return pl.addFile(p, pl.file, nil)
	}
	if near.sidecar != nil && p.Hosts != nil {
		pl.addFile(p, pl.fileAt(near.path), nil)
	}
	name := p.namespace() + "-" + suffix + ".yaml"
	switch at.layout {
	case render.NoRoot:
		return p.refuse("Its namespace is deployed by %s, whose root is not in %s. %s", pl.describe(d), pl.label(), pl.rootRemedy(p.Change, d))
	case render.Chart:
		return pl.addFile(p, pl.fileAt(path.Join(at.dir, "templates", name)), nil)
	case render.Kustomization:
		k := pl.kustomizationOf(d, at.dir)
		if refusal := pl.cannotWrite(p.Change, d, k); refusal != nil {
			return refusal
		}
		return pl.addFile(p, pl.fileAt(path.Join(at.dir, name)), k)
	case render.PlainFiles:
	}
	if sharers := pl.sharersOfDirectory(d, at.dir); len(sharers) > 0 {
		return pl.refuseShared(p.Change, d, pl.nameOf(at.dir), sharers)
	}
	if d.evidence().isAssumed() && p.Hosts != nil {
		short := path.Join(at.dir, p.namespace())
		if isRegularFile(short+".yml") && !isRegularFile(short+".yaml") {
			pl.addFile(p, pl.fileAt(short+".yml"), nil)
		} else {
			pl.addFile(p, pl.fileAt(short+".yaml"), nil)
		}
	}
	return pl.addFile(p, pl.fileAt(path.Join(at.dir, name)), nil)
}

func (pl *placer) rootRemedy(c *Change, d *deployer) string {
	if d.root.layout == render.NoRoot {
		return c.chartRemedy()
	}
	return "Specify a directory that contains " + pl.labelOf(d.root.dir) + "."
}

// addFile adds the method that appends to a file. A kustomization must list the file, unless it is nil.
func (pl *placer) addFile(p *placement, f, kustomization *file) *Refusal {
	if refusal := pl.cannotWrite(p.Change, p.deployer, f); refusal != nil {
		return refusal
	}
	if reason := f.cannotAppend(); reason != "" {
		return p.refuse("It cannot be added to a file: %s", reason)
	}
	m := method{kind: appendDocument, file: f}
	if !p.deployer.readsFile(f.path) {
		wouldAdoptResources := pl.IsDir && f.hasResources()
		if wouldAdoptResources && p.deployer.isPlain() && p.deployer.view == pl.selected {
			return p.refuse("%s exists, but is not in the input. Add it or its directory to the input, or delete it.", f.name)
		}
		if wouldAdoptResources {
			return p.refuse("%s exists, but %s does not deploy it. Deploy that file, or delete it.", f.name, pl.describe(p.deployer))
		}
		m.list = kustomization
	}
	p.methods = append(p.methods, m)
	return nil
}

// rootFor returns the deployer's root if it is in the target. Otherwise, it returns the outermost directory in the target
// that the deployer builds and that contains dir.
func (pl *placer) rootFor(d *deployer, dir string) root {
	if !pl.IsDir || pl.contains(d.root.dir) || d.root.layout == render.Chart {
		return d.root
	}
	nested := root{namespace: d.root.namespace}
	if d.root.layout == render.PlainFiles && pl.contains(dir) {
		nested = root{dir, render.PlainFiles, d.root.namespace}
	}
	for ; pl.contains(dir) && dir != path.Dir(dir); dir = path.Dir(dir) {
		if k := pl.kustomizationOf(d, dir); k != nil {
			own, _ := k.kustomizationFields()["namespace"].(string)
			nested = root{dir, render.Kustomization, cmp.Or(d.root.namespace, own)}
		}
	}
	return nested
}

// namespaceOfTargetFile returns the namespace that a template or variable gives to the Sidecars of a target file, or "".
func (pl *placer) namespaceOfTargetFile(preferred string) (namespace string) {
	if pl.IsDir {
		return ""
	}
	if pl.supplied == nil {
		pl.supplied = map[string]bool{}
		for _, o := range slices.Concat(slices.Collect(maps.Values(pl.sidecars))...) {
			if at, found := pl.file.find(o); found && o.path == pl.path && pl.file.at(at).id.Namespace != o.id.Namespace {
				pl.supplied[o.id.Namespace] = true
			}
		}
	}
	if pl.supplied[preferred] || len(pl.supplied) == 0 {
		return ""
	}
	return slices.Min(slices.Collect(maps.Keys(pl.supplied)))
}

// noDeployer explains why the target has no place for a namespace.
func (pl *placer) noDeployer(c *Change) *Refusal {
	for _, d := range pl.deployers {
		if !d.Selected || !pl.declares(d) && !pl.hasRootInTarget(d) {
			continue
		}
		for _, release := range d.Unrendered {
			if slices.Contains(release.Namespaces(), c.namespace()) {
				return c.refuse("Its namespace is deployed by %s, whose source %s is not rendered. %s", pl.describe(d), release.Name, c.chartRemedy())
			}
		}
		if d.Failure != "" {
			return c.refuse("Its namespace might be deployed by %s, which cannot be rendered: %s. Fix that first.", pl.describe(d), d.Failure)
		}
		isInNamespace := func(o *object) bool { return isWorkload(o.id) && o.id.Namespace == c.namespace() }
		isRelease := d.root.layout == render.NoRoot || d.root.layout == render.Chart && len(pl.sharers(d, path.Join(d.root.dir, "Chart.yaml"))) > 0
		if isRelease && slices.ContainsFunc(pl.objectsOf(d), isInNamespace) {
			return c.refuse("Its namespace is deployed by %s, whose chart is remote or shared. %s", pl.describe(d), c.chartRemedy())
		}
	}
	for _, d := range pl.deployers {
		hasWorkloads := slices.ContainsFunc(d.Documents, func(doc source.Document) bool {
			return isWorkload(doc.ID) && doc.Namespace == c.namespace()
		})
		if hasWorkloads && d.Selected && d.root.layout != render.NoRoot {
			return c.skip("Nothing in %s deploys the workloads of namespace %s. They are in %s.", pl.label(), c.namespace(), pl.labelOf(d.root.dir))
		}
	}
	return c.skip("Nothing in %s deploys the workloads of namespace %s. Specify their directory with --update.", pl.label(), c.namespace())
}

// notDefined explains why an object that no active deployer has cannot be edited or deleted.
func (pl *placer) notDefined(c *Change) *Refusal {
	for _, d := range pl.deployers {
		at := slices.IndexFunc(d.Documents, func(doc source.Document) bool { return doc.ID == c.Object })
		if at < 0 || !d.Selected || d.view != pl.selected {
			continue
		}
		written := pl.fileAt(pl.realPath(d.Documents[at].Source.File))
		if refusal := pl.cannotWrite(c, d, cmp.Or(pl.kustomizationOf(d, d.root.dir), written)); refusal != nil && refusal.SharedWith != "" {
			refusal.Definition = written.name
			return refusal // a wider target would not help
		}
		return c.refuse("It is deployed by %s, whose root is not in %s. %s", pl.describe(d), pl.label(), pl.rootRemedy(c, d))
	}
	refusal := c.refuse("Nothing in %s deploys it. Specify a directory that also contains its source, "+
		"or make this change first, as -o yaml describes.", pl.label())
	if c.Object.Kind == "Namespace" { // creating one is unsafe, because reverting the commit could prune the namespace
		refusal = c.refuse("%s has no manifest of this Namespace. Add one with its current labels, or label it as -o yaml describes.", pl.label())
	}
	refusal.Undefined = true
	return refusal
}

// cannotCopy explains why a Sidecar of the mesh must not get another source. Only a full update of a file moves a Sidecar.
func (pl *placer) cannotCopy(c *Change) *Refusal {
	key := (&snapshot.Meta{Kind: c.Object.Kind, Namespace: c.Object.Namespace, Name: c.Object.Name}).Key()
	s := snapshot.Find(pl.options.Mesh.Sidecars, key)
	if s == nil || !isSidecar(c.Object) {
		return nil
	}
	if o := pl.findLookalike(s); o != nil {
		return c.refuse("It might be the Sidecar at %s, deployed with another namespace or name. Use the chart or kustomization as input.",
			o.document.Source)
	}
	decline := c.skip
	if pl.mainWorkload(s.Namespace) != nil {
		decline = c.refuse
	}
	isNew := len(pl.active) == 0
	switch {
	case !pl.options.Repairs && !pl.IsDir:
		return nil
	case pl.options.InManifests[key] && isRegularFile(s.Source.File):
		return decline("It is defined in %s. Specify that file with --update.", s.Source.File)
	case s.ManagedBy != nil:
		return decline("It is not in %s, and %s deploys it. Specify its source with --update.", pl.label(), reconciler.Describe(s.ManagedBy))
	case pl.options.Repairs && !isNew:
		return decline("It is not in %s. Specify the file that defines it with --update, or a new file.", pl.label())
	}
	if other := pl.findDefinition(s); other != nil && (pl.options.Repairs || pl.general != nil) {
		return decline("It is defined in %s. Specify that file with --update.", pl.nameOf(other.path))
	}
	return nil
}

// checkSidecarsAreDeployed refuses a change that relies on a Sidecar in a loose file beside the roots that deploy the namespace.
func (pl *placer) checkSidecarsAreDeployed(c *Change) *Refusal {
	w := pl.mainWorkload(c.namespace())
	hasRoot := w != nil && !w.deployer.isPlain()
	if c.Hosts == nil || !pl.IsDir || !hasRoot {
		return nil
	}
	for _, o := range pl.sidecars[c.namespace()] {
		isLoose := o.deployer.isPlain() && o.deployer.twin == nil && pl.contains(o.path)
		isBypassed := !w.deployer.evidence().isAssumed() || source.Contains(o.deployer.root.dir, w.deployer.root.dir)
		isRunning := pl.options.Mesh.Running() && !pl.options.InManifests[o.sidecar.Key()] &&
			snapshot.Find(pl.options.Mesh.Sidecars, o.sidecar.Key()) != nil
		if isLoose && isBypassed && !isRunning {
			return c.refuse("%s has %s, but %s, which deploys the namespace, does not read that file. "+
				"Move the Sidecar there. If you apply the file in another way, specify only that file with --update.",
				pl.nameOf(o.path), o.id, pl.describe(w.deployer))
		}
	}
	return nil
}

// Serves reports whether any namespace of the mesh belongs in the target.
func (r *Repository) Serves() bool {
	used := namespacesInUse(r.inventory.options.Mesh)
	for namespace := range used {
		if used[namespace] && (len(r.inventory.sidecars[namespace])+len(r.inventory.besideWorkloads[namespace]) > 0 || r.inventory.mainWorkload(namespace) != nil) {
			return true
		}
	}
	return false
}
