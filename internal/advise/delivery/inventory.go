package delivery

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// inventory records what the repository deploys.
type inventory struct {
	*workTree
	options Options
	inMesh  meshWorkloads

	views     []*view
	input     *view                  // the environment or manifests that the mesh was read from; can be nil
	selected  *view                  // has the active deployers; nil if only the target shows them
	deployers []*deployer            // each counts once, although several views can have it
	readers   map[string][]*deployer // by input
	active    []*deployer            // of the selected environment, and with files in the target
	general   *deployer              // takes every namespace; can be nil

	objects         map[source.ID][]*object // of the active deployers
	sidecars        map[string][]*object    // by namespace
	telemetries     map[string][]*object    // by namespace
	workloads       map[string][]*object    // by namespace
	besideWorkloads map[string][]*deployer  // by namespace; see indexOtherSources
	controllers     map[source.ID]bool      // without their API group
	secrets         Secrets
	// unreadEnvironment describes another environment that might read any file. It can be empty.
	unreadEnvironment string
	ambiguity         error  // set if a repair found several environments
	unreadable        string // a problem with a file that might define any Sidecar
}

// top returns the Git work tree. Without one, it returns the current directory if that contains the target.
func (inv *inventory) top() source.Path {
	dir := inv.path
	if inv.isEverywhere {
		dir = inv.realPath(slices.Concat(inv.options.Input.Filenames, inv.options.Input.Kustomizations, []string{"."})[0])
	}
	for !isDirectory(dir) {
		dir = slashpath.Dir(dir)
	}
	return source.Open(nil, dir).Root()
}

// declares reports whether the target defines or builds the controller of a deployer.
func (inv *inventory) declares(d *deployer) bool {
	if d.isAssumed() {
		return false
	}
	id := source.ID{Kind: d.Controller.Kind, Namespace: d.Controller.Namespace, Name: d.Controller.Name}
	return inv.controllers[id] || inv.contains(inv.realPath(d.Controller.Source.File))
}

// findLookalike returns a Sidecar of the target that the mesh lacks, but that might be deployed as s.
func (inv *inventory) findLookalike(s *Sidecar) *object {
	for _, namespace := range slices.Sorted(maps.Keys(inv.sidecars)) {
		for _, o := range inv.sidecars[namespace] {
			hasSameKind := (o.sidecar.Spec.GetWorkloadSelector() == nil) == (s.Spec.GetWorkloadSelector() == nil)
			isAlike := hasSameKind && mightRenderAs(o.id.Name, s.Name) && hasSameEgress(o.sidecar, s)
			isAssumedInTarget := o.deployer.isAssumed() && inv.contains(o.path)
			if isAlike && isAssumedInTarget && snapshot.Find(inv.options.Mesh.Sidecars, o.sidecar.Key()) == nil {
				return o
			}
		}
	}
	return nil
}

// findDefinition searches the whole repository for the source of a Sidecar.
func (inv *inventory) findDefinition(s *Sidecar) *object {
	id := SidecarID(s.Namespace, s.Name)
	return cmp.Or(filter(inv.objectsOfKind(inv.deployers, id.Kind), func(o *object) bool { return o.id == id })...)
}

// objectsOfKind parses only the plain files that mention the kind.
func (w *workTree) objectsOfKind(deployers []*deployer, kind string) (found []*object) {
	mentionsKind := func(f render.File) bool { return bytes.Contains(f.Data, []byte(kind)) }
	for _, d := range deployers {
		if d.objects == nil && len(d.Files) > 0 && !slices.ContainsFunc(d.Files, mentionsKind) {
			continue
		}
		for _, o := range w.objectsOf(d) {
			if o.id.Kind == kind {
				found = append(found, o)
			}
		}
	}
	return found
}

// definitionsOf returns the versions of an object in the target, or else in the selected environment or the rest of the repository.
func (inv *inventory) definitionsOf(id source.ID) []*object {
	if len(inv.objects[id]) > 0 {
		return inv.objects[id]
	}
	all := filter(inv.objectsOfKind(inv.deployers, id.Kind), func(o *object) bool { return o.id == id })
	selected := filter(all, func(o *object) bool { return o.deployer.view == inv.selected && o.deployer.Selected })
	if len(selected) > 0 {
		return selected
	}
	return filter(all, func(o *object) bool { return source.Contains(inv.top().Key(), o.path) })
}

// isRemoved reports an object of the mesh that its own deployer no longer has.
func (inv *inventory) isRemoved(id source.ID) bool {
	manager := inv.managerOf(id)
	isManager := func(d *deployer) bool { return d.is(manager) }
	at := slices.IndexFunc(inv.active, isManager)
	if at < 0 {
		return false
	}
	sources := filter(inv.active[at].evidence().peers(), isManager)
	return !slices.ContainsFunc(sources, func(d *deployer) bool { return len(d.Unrendered) > 0 || d.defines(id) })
}
