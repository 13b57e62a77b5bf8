package delivery

import (
	"maps"
	"path"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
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
	workloads       map[string][]*object    // by namespace
	besideWorkloads map[string][]*deployer  // by namespace; see indexOtherSources
	controllers     map[source.ID]bool      // without their API group
	ambiguity       error                   // set if a repair found several environments
	unreadable      string                  // a problem with a file that might define any Sidecar
}

// top returns the Git work tree. Without one, it returns the current directory if that contains the target.
func (inv *inventory) top() source.Path {
	dir := inv.path
	if inv.isEverywhere {
		dir = inv.realPath(slices.Concat(inv.options.Input.Filenames, inv.options.Input.Kustomizations, []string{"."})[0])
	}
	for !isDirectory(dir) {
		dir = path.Dir(dir)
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
	for _, d := range inv.deployers {
		mayDefine := len(d.Files) == 0 || slices.ContainsFunc(d.Files, func(f render.File) bool { return sidecarKind.Match(f.Data) })
		if !mayDefine {
			continue
		}
		for _, o := range inv.objectsOf(d) {
			if isSidecar(o.id) && o.id.Name == s.Name && o.id.Namespace == s.Namespace {
				return o
			}
		}
	}
	return nil
}
