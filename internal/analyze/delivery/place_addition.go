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
func (r *Repository) placeAddition(c *Change, suffix string) (*placement, *Refusal) {
	if c.Manifest == "" {
		return nil, r.notDefined(c)
	}
	if refusal := r.cannotCopy(c); refusal != nil {
		return nil, refusal
	}
	var first *Refusal
	for _, near := range r.neighbors(c.namespace()) {
		p := &placement{Change: c, deployer: near.deployer}
		refusal := r.addFiles(p, near, suffix)
		if len(p.methods) > 0 && r.unreadable != "" && c.Hosts != nil {
			return nil, c.refuse("A file in %s cannot be edited, and might already define it. Fix that file, or specify another path.",
				r.label())
		}
		if len(p.methods) > 0 {
			return p, nil
		}
		first = cmp.Or(first, refusal)
	}
	if first == nil {
		first = r.noDeployer(c)
	}
	return nil, first
}

// neighbors returns an object of each deployer that can take a new object of a namespace, in the order of preference.
func (r *Repository) neighbors(namespace string) []*object {
	list := filter(r.sidecars[namespace], func(o *object) bool { return r.contains(o.path) })
	list = slices.CompactFunc(list, func(a, b *object) bool { return a.path == b.path })
	if w := r.mainWorkload(namespace); w != nil && r.IsDir {
		list = append(list, w)
	}
	for _, d := range r.besideWorkloads[namespace] {
		list = append(list, &object{deployer: d, path: path.Join(d.root.dir, "*")})
	}
	if r.general != nil {
		list = append(list, &object{deployer: r.general, path: path.Join(r.path, "*")})
	}
	return list
}

// mainWorkload returns a workload of the deployer that has most of a namespace's meshed workloads, or nil. It prefers a controller.
func (r *Repository) mainWorkload(namespace string) *object {
	workloads := filter(r.workloads[namespace], r.isInTarget)
	if len(workloads) == 0 {
		return nil
	}
	meshed := map[*deployer]int{}
	for _, w := range workloads {
		if r.inMesh[w.id.Name][namespace] {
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
func (r *Repository) addFiles(p *placement, near *object, suffix string) *Refusal {
	d := p.deployer
	if d.Failure != "" {
		return p.refuse("Its deployer, %s, cannot be rendered: %s. Fix that first.", r.describe(d), d.Failure)
	}
	at := r.rootFor(d, path.Dir(near.path))
	if supplied := cmp.Or(at.namespace, r.namespaceOfTargetFile(p.namespace())); supplied != "" && supplied != p.namespace() {
		return p.skip("The resources in %s get the namespace %s when they are deployed. Update another path with -n %s.",
			r.label(), supplied, p.namespace())
	}
	if !r.IsDir {
		return r.addFile(p, r.file, nil)
	}
	if near.sidecar != nil && p.Hosts != nil {
		r.addFile(p, r.fileAt(near.path), nil)
	}
	name := p.namespace() + "-" + suffix + ".yaml"
	switch at.layout {
	case render.NoRoot:
		return p.refuse("Its namespace is deployed by %s, whose root is not in %s. %s", r.describe(d), r.label(), r.rootRemedy(p.Change, d))
	case render.Chart:
		return r.addFile(p, r.fileAt(path.Join(at.dir, "templates", name)), nil)
	case render.Kustomization:
		k := r.kustomizationOf(d, at.dir)
		if refusal := r.cannotWrite(p.Change, d, k); refusal != nil {
			return refusal
		}
		return r.addFile(p, r.fileAt(path.Join(at.dir, name)), k)
	case render.PlainFiles:
	}
	if sharers := r.sharersOfDirectory(d, at.dir); len(sharers) > 0 {
		return r.refuseShared(p.Change, d, r.nameOf(at.dir), sharers)
	}
	if d.evidence().isAssumed() && p.Hosts != nil {
		short := path.Join(at.dir, p.namespace())
		if isRegularFile(short+".yml") && !isRegularFile(short+".yaml") {
			r.addFile(p, r.fileAt(short+".yml"), nil)
		} else {
			r.addFile(p, r.fileAt(short+".yaml"), nil)
		}
	}
	return r.addFile(p, r.fileAt(path.Join(at.dir, name)), nil)
}

func (r *Repository) rootRemedy(c *Change, d *deployer) string {
	if d.root.layout == render.NoRoot {
		return c.chartRemedy()
	}
	return "Specify a directory that contains " + r.labelOf(d.root.dir) + "."
}

// addFile adds the method that appends to a file. A kustomization must list the file, unless it is nil.
func (r *Repository) addFile(p *placement, f, kustomization *file) *Refusal {
	if refusal := r.cannotWrite(p.Change, p.deployer, f); refusal != nil {
		return refusal
	}
	if reason := f.cannotAppend(); reason != "" {
		return p.refuse("It cannot be added to a file: %s", reason)
	}
	m := method{kind: appendDocument, file: f}
	if !p.deployer.readsFile(f.path) {
		wouldAdoptResources := r.IsDir && f.hasResources()
		if wouldAdoptResources && p.deployer.isPlain() && p.deployer.view == r.selected {
			return p.refuse("%s exists, but is not in the input. Add it or its directory to the input, or delete it.", f.name)
		}
		if wouldAdoptResources {
			return p.refuse("%s exists, but %s does not deploy it. Deploy that file, or delete it.", f.name, r.describe(p.deployer))
		}
		m.list = kustomization
	}
	p.methods = append(p.methods, m)
	return nil
}

// rootFor returns the deployer's root if it is in the target. Otherwise, it returns the outermost directory in the target
// that the deployer builds and that contains dir.
func (r *Repository) rootFor(d *deployer, dir string) root {
	if !r.IsDir || r.contains(d.root.dir) || d.root.layout == render.Chart {
		return d.root
	}
	nested := root{namespace: d.root.namespace}
	if d.root.layout == render.PlainFiles && r.contains(dir) {
		nested = root{dir, render.PlainFiles, d.root.namespace}
	}
	for ; r.contains(dir) && dir != path.Dir(dir); dir = path.Dir(dir) {
		if k := r.kustomizationOf(d, dir); k != nil {
			own, _ := k.kustomizationFields()["namespace"].(string)
			nested = root{dir, render.Kustomization, cmp.Or(d.root.namespace, own)}
		}
	}
	return nested
}

// namespaceOfTargetFile returns the namespace that a template or variable gives to the Sidecars of a target file, or "".
func (r *Repository) namespaceOfTargetFile(preferred string) (namespace string) {
	if r.IsDir {
		return ""
	}
	if r.supplied == nil {
		r.supplied = map[string]bool{}
		for _, o := range slices.Concat(slices.Collect(maps.Values(r.sidecars))...) {
			if at, found := r.file.find(o); found && o.path == r.path && r.file.at(at).id.Namespace != o.id.Namespace {
				r.supplied[o.id.Namespace] = true
			}
		}
	}
	if r.supplied[preferred] || len(r.supplied) == 0 {
		return ""
	}
	return slices.Min(slices.Collect(maps.Keys(r.supplied)))
}

// noDeployer explains why the target has no place for a namespace.
func (r *Repository) noDeployer(c *Change) *Refusal {
	for _, d := range r.deployers {
		if !d.Selected || !r.declares(d) && !r.hasRootInTarget(d) {
			continue
		}
		for _, release := range d.Unrendered {
			if slices.Contains(release.Namespaces(), c.namespace()) {
				return c.refuse("Its namespace is deployed by %s, whose source %s is not rendered. %s", r.describe(d), release.Name, c.chartRemedy())
			}
		}
		if d.Failure != "" {
			return c.refuse("Its namespace might be deployed by %s, which cannot be rendered: %s. Fix that first.", r.describe(d), d.Failure)
		}
		isInNamespace := func(o *object) bool { return isWorkload(o.id) && o.id.Namespace == c.namespace() }
		isRelease := d.root.layout == render.NoRoot || d.root.layout == render.Chart && len(r.sharers(d, path.Join(d.root.dir, "Chart.yaml"))) > 0
		if isRelease && slices.ContainsFunc(r.objectsOf(d), isInNamespace) {
			return c.refuse("Its namespace is deployed by %s, whose chart is remote or shared. %s", r.describe(d), c.chartRemedy())
		}
	}
	for _, d := range r.deployers {
		hasWorkloads := slices.ContainsFunc(d.Documents, func(doc source.Document) bool {
			return isWorkload(doc.ID) && doc.Namespace == c.namespace()
		})
		if hasWorkloads && d.Selected && d.root.layout != render.NoRoot {
			return c.skip("Nothing in %s deploys the workloads of namespace %s. They are in %s.", r.label(), c.namespace(), r.labelOf(d.root.dir))
		}
	}
	return c.skip("Nothing in %s deploys the workloads of namespace %s. Specify their directory with --update.", r.label(), c.namespace())
}

// declares reports whether the target defines or builds the controller of a deployer.
func (r *Repository) declares(d *deployer) bool {
	if d.isAssumed() {
		return false
	}
	id := source.ID{Kind: d.Controller.Kind, Namespace: d.Controller.Namespace, Name: d.Controller.Name}
	return r.controllers[id] || r.contains(r.realPath(d.Controller.Source.File))
}

// notDefined explains why an object that no active deployer has cannot be edited or deleted.
func (r *Repository) notDefined(c *Change) *Refusal {
	for _, d := range r.deployers {
		at := slices.IndexFunc(d.Documents, func(doc source.Document) bool { return doc.ID == c.Object })
		if at < 0 || !d.Selected || d.view != r.selected {
			continue
		}
		written := r.fileAt(r.realPath(d.Documents[at].Source.File))
		if refusal := r.cannotWrite(c, d, cmp.Or(r.kustomizationOf(d, d.root.dir), written)); refusal != nil && refusal.SharedWith != "" {
			refusal.Definition = written.name
			return refusal // a wider target would not help
		}
		return c.refuse("It is deployed by %s, whose root is not in %s. %s", r.describe(d), r.label(), r.rootRemedy(c, d))
	}
	refusal := c.refuse("Nothing in %s deploys it. Specify a directory that also contains its source, "+
		"or make this change first, as -o yaml describes.", r.label())
	if c.Object.Kind == "Namespace" { // creating one is unsafe, because reverting the commit could prune the namespace
		refusal = c.refuse("%s has no manifest of this Namespace. Add one with its current labels, or label it as -o yaml describes.", r.label())
	}
	refusal.Undefined = true
	return refusal
}

// cannotCopy explains why a Sidecar of the mesh must not get another source. Only a full update of a file moves a Sidecar.
func (r *Repository) cannotCopy(c *Change) *Refusal {
	key := (&snapshot.Meta{Kind: c.Object.Kind, Namespace: c.Object.Namespace, Name: c.Object.Name}).Key()
	s := snapshot.Find(r.options.Mesh.Sidecars, key)
	if s == nil || !isSidecar(c.Object) {
		return nil
	}
	if o := r.findLookalike(s); o != nil {
		return c.refuse("It might be the Sidecar at %s, deployed with another namespace or name. Use the chart or kustomization as input.",
			o.document.Source)
	}
	decline := c.skip
	if r.mainWorkload(s.Namespace) != nil {
		decline = c.refuse
	}
	isNew := len(r.active) == 0
	switch {
	case !r.options.Repairs && !r.IsDir:
		return nil
	case r.options.InManifests[key] && isRegularFile(s.Source.File):
		return decline("It is defined in %s. Specify that file with --update.", s.Source.File)
	case s.ManagedBy != nil:
		return decline("It is not in %s, and %s deploys it. Specify its source with --update.", r.label(), reconciler.Describe(s.ManagedBy))
	case r.options.Repairs && !isNew:
		return decline("It is not in %s. Specify the file that defines it with --update, or a new file.", r.label())
	}
	if other := r.findDefinition(s); other != nil && (r.options.Repairs || r.general != nil) {
		return decline("It is defined in %s. Specify that file with --update.", r.nameOf(other.path))
	}
	return nil
}

// findLookalike returns a Sidecar of the target that the mesh lacks, but that might be deployed as s.
func (r *Repository) findLookalike(s *Sidecar) *object {
	for _, namespace := range slices.Sorted(maps.Keys(r.sidecars)) {
		for _, o := range r.sidecars[namespace] {
			hasSameKind := (o.sidecar.Spec.GetWorkloadSelector() == nil) == (s.Spec.GetWorkloadSelector() == nil)
			isAlike := hasSameKind && mightRenderAs(o.id.Name, s.Name) && hasSameEgress(o.sidecar, s)
			isAssumedInTarget := o.deployer.isAssumed() && r.contains(o.path)
			if isAlike && isAssumedInTarget && snapshot.Find(r.options.Mesh.Sidecars, o.sidecar.Key()) == nil {
				return o
			}
		}
	}
	return nil
}

// findDefinition searches the whole repository for the source of a Sidecar.
func (r *Repository) findDefinition(s *Sidecar) *object {
	for _, d := range r.deployers {
		mayDefine := len(d.Files) == 0 || slices.ContainsFunc(d.Files, func(f render.File) bool { return sidecarKind.Match(f.Data) })
		if !mayDefine {
			continue
		}
		for _, o := range r.objectsOf(d) {
			if isSidecar(o.id) && o.id.Name == s.Name && o.id.Namespace == s.Namespace {
				return o
			}
		}
	}
	return nil
}

// checkSidecarsAreDeployed refuses a change that relies on a Sidecar in a loose file beside the roots that deploy the namespace.
func (r *Repository) checkSidecarsAreDeployed(c *Change) *Refusal {
	w := r.mainWorkload(c.namespace())
	hasRoot := w != nil && !w.deployer.isPlain()
	if c.Hosts == nil || !r.IsDir || !hasRoot {
		return nil
	}
	for _, o := range r.sidecars[c.namespace()] {
		isLoose := o.deployer.isPlain() && o.deployer.twin == nil && r.contains(o.path)
		isBypassed := !w.deployer.evidence().isAssumed() || source.Contains(o.deployer.root.dir, w.deployer.root.dir)
		isRunning := r.options.Mesh.Running() && !r.options.InManifests[o.sidecar.Key()] &&
			snapshot.Find(r.options.Mesh.Sidecars, o.sidecar.Key()) != nil
		if isLoose && isBypassed && !isRunning {
			return c.refuse("%s has %s, but %s, which deploys the namespace, does not read that file. "+
				"Move the Sidecar there. If you apply the file in another way, specify only that file with --update.",
				r.nameOf(o.path), o.id, r.describe(w.deployer))
		}
	}
	return nil
}

// Serves reports whether any namespace of the mesh belongs in the target.
func (r *Repository) Serves() bool {
	used := namespacesInUse(r.options.Mesh)
	for namespace := range used {
		if used[namespace] && (len(r.sidecars[namespace])+len(r.besideWorkloads[namespace]) > 0 || r.mainWorkload(namespace) != nil) {
			return true
		}
	}
	return false
}
