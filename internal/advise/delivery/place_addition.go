package delivery

import (
	"cmp"
	"maps"
	"os"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/reconciler"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// maxPlaces limits the deployers that are tried for a new object, because each attempt renders the repository.
const maxPlaces = 3

// placeAddition returns the first usable place. The next ones are its fallbacks, in case rendering rejects it.
func (pl *placer) placeAddition(c *Change, suffix string) (*placement, *Refusal) {
	if c.Manifest == "" {
		return nil, pl.notDefined(c)
	}
	candidates := pl.candidatesFor(c.namespace())
	if !c.belongsWithSidecars() {
		candidates = filter(candidates, func(at *candidate) bool { return !pl.isSidecarApplication(at.near.deployer) })
	}
	refusal := cmp.Or(pl.cannotCopy(c), pl.checkOneEnvironment(c, candidates))
	if refusal != nil {
		return nil, refusal.final()
	}
	usable, refusal := pl.usablePlaces(c, candidates, suffix)
	// A log setting goes where the Sidecars are, unless their file cannot be written.
	isForbidden := c.isLogSetting && refusal != nil && refusal.needsOnlyPermission && candidates[0].near.sidecar != nil
	if isForbidden && (len(usable) == 0 || usable[0].deployer != candidates[0].near.deployer) {
		return nil, refusal
	}
	if c.belongsWithSidecars() && pl.IsDir {
		var rejected *Refusal
		usable, rejected = pl.avoidAppOfApps(c, suffix, usable)
		refusal = cmp.Or(rejected, refusal)
	}
	switch {
	case len(usable) == 0 && refusal == nil:
		return nil, pl.noDeployer(c)
	case len(usable) == 0:
		return nil, refusal
	case pl.unreadable != "" && c.Hosts != nil:
		return nil, c.refuse("A file in %s cannot be edited, and might already define it. Fix that file, or specify another path.", pl.label())
	}
	usable[0].fallbacks = usable[1:]
	return usable[0], nil
}

// usablePlaces returns the candidates that can take a new object, and the most helpful refusal of the others.
func (pl *placer) usablePlaces(c *Change, candidates []*candidate, suffix string) (usable []*placement, refusal *Refusal) {
	for _, at := range candidates {
		// A guess cannot stand in for a controller that refuses.
		isGuess := !hasController(at.near.deployer) && hasController(candidates[0].near.deployer) && at.near.deployer != pl.general
		if isGuess || len(usable) == maxPlaces {
			continue
		}
		p := &placement{Change: c, deployer: at.near.deployer, isIndirect: at.isIndirect}
		unwritable := pl.addFiles(p, at, suffix)
		if len(p.methods) == 0 {
			refusal = cmp.Or(refusal, unwritable)
			continue
		}
		rejected := pl.checkAccepted(p)
		if rejected == nil {
			usable = append(usable, p)
		} else if refusal == nil || rejected.needsOnlyPermission && !refusal.needsOnlyPermission {
			refusal = rejected
		}
	}
	return usable, refusal
}

// addFiles adds a method for each file of a deployer that can take a new object, and explains why the last cannot.
func (pl *placer) addFiles(p *placement, place *candidate, suffix string) *Refusal {
	d := p.deployer
	near := place.near
	if d.Failure != "" {
		return p.refuse("Its deployer, %s, cannot be rendered: %s. Fix that first.", pl.describe(d), d.Failure)
	}
	at := pl.rootFor(d, slashpath.Dir(near.path))
	if supplied := cmp.Or(at.namespace, pl.namespaceOfTargetFile(p.namespace())); supplied != "" && supplied != p.namespace() {
		if place.isIndirect {
			return p.refuse("Its releases are declared by %s, which moves every resource to namespace %s. %s",
				pl.describe(d), supplied, separateNamespace(p.Change))
		}
		return p.skip("The resources in %s get the namespace %s when they are deployed. Update another path with -n %s.",
			pl.label(), supplied, p.namespace())
	}
	if !pl.IsDir {
		return pl.addFile(p, pl.file, nil)
	}
	if near.sidecar != nil && p.belongsWithSidecars() {
		pl.addFile(p, pl.fileAt(near.path), nil)
	}
	name := p.namespace() + "-" + suffix + ".yaml"
	switch at.layout {
	case render.NoRoot:
		return pl.refuseOutside(p.Change, d)
	case render.Chart:
		return pl.addFile(p, pl.fileAt(slashpath.Join(at.dir, "templates", name)), nil)
	case render.Kustomization:
		k := pl.kustomizationOf(d, at.dir)
		if refusal := pl.cannotWrite(p.Change, d, k); refusal != nil {
			return refusal
		}
		return pl.addFile(p, pl.fileAt(slashpath.Join(at.dir, name)), k)
	case render.PlainFiles:
	}
	if sharers := pl.sharersOfDirectory(d, at.dir); len(sharers) > 0 {
		return pl.refuseShared(p.Change, d, pl.nameOf(at.dir), sharers)
	}
	if pl.needsKustomization(d) {
		return pl.addFile(p, pl.fileAt(slashpath.Join(at.dir, p.namespace()+".yaml")), pl.fileAt(slashpath.Join(at.dir, "kustomization.yaml")))
	}
	if d.evidence().isAssumed() && p.belongsWithSidecars() && !place.isIndirect {
		short := slashpath.Join(at.dir, p.namespace())
		if isRegularFile(short+".yml") && !isRegularFile(short+".yaml") {
			pl.addFile(p, pl.fileAt(short+".yml"), nil)
		} else {
			pl.addFile(p, pl.fileAt(short+".yaml"), nil)
		}
	}
	return pl.addFile(p, pl.fileAt(slashpath.Join(at.dir, name)), nil)
}

// needsKustomization reports a new directory in a kustomization, which can list only a directory that has one too.
func (pl *placer) needsKustomization(d *deployer) bool {
	if d != pl.general || d.isCounted || pl.enclosingKustomization() == "" {
		return false
	}
	entries, _ := os.ReadDir(pl.path) // it need not exist
	return len(entries) == 0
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
	for ; pl.contains(dir) && dir != slashpath.Dir(dir); dir = slashpath.Dir(dir) {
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
	if pl.mainRoot(s.Namespace) != nil {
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
	main := pl.mainRoot(c.namespace())
	hasRoot := main != nil && !main.isPlain()
	if c.Hosts == nil || !pl.IsDir || !hasRoot {
		return nil
	}
	for _, o := range pl.sidecars[c.namespace()] {
		isLoose := o.deployer.isPlain() && o.deployer.twin == nil && pl.contains(o.path)
		isBypassed := !main.evidence().isAssumed() || source.Contains(o.deployer.root.dir, main.root.dir)
		isRunning := pl.options.Mesh.Running() && !pl.options.InManifests[o.sidecar.Key()] &&
			snapshot.Find(pl.options.Mesh.Sidecars, o.sidecar.Key()) != nil
		if isLoose && isBypassed && !isRunning {
			return c.refuse("%s has %s, but %s, which deploys the namespace, does not read that file. "+
				"Move the Sidecar there. If you apply the file in another way, specify only that file with --update.",
				pl.nameOf(o.path), o.id, pl.describe(main))
		}
	}
	return nil
}

// Serves reports whether any namespace of the mesh belongs in the target.
func (r *Repository) Serves() bool {
	used := namespacesInUse(r.inventory.options.Mesh)
	for namespace := range used {
		if used[namespace] && (len(r.inventory.sidecars[namespace]) > 0 || r.placer.mainRoot(namespace) != nil) {
			return true
		}
	}
	return false
}
