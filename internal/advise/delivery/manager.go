package delivery

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/reconciler"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// MainManager returns the reconciler that deploys most workloads of a namespace, or nil.
// New objects belong in its source. Unlike Repository.Place, it needs only the mesh.
func MainManager(snap *snapshot.Snapshot, namespace string) (main *result.Ref) {
	counts := map[result.Ref]int{}
	most := 0
	for i := range snap.Workloads {
		w := &snap.Workloads[i]
		if w.Namespace != namespace || w.ManagedBy == nil {
			continue
		}
		counts[*w.ManagedBy]++
		if counts[*w.ManagedBy] > most {
			most = counts[*w.ManagedBy]
			main = w.ManagedBy
		}
	}
	return main
}

// manager returns the Flux, Argo CD or Helm resource of a deployer, or nil.
func (d *deployer) manager() *result.Ref {
	controller := d.evidence().Controller
	if controller == nil || !reconciler.IsKind(controller.Kind) {
		return nil
	}
	ref := *controller
	if ref.Namespace == unknownNamespace {
		ref.Namespace = ""
	}
	return &ref
}

// mightDeploy is false if a running mesh shows that the workloads of a namespace do not come from an unreadable deployer.
func (inv *inventory) mightDeploy(unreadable *deployer, namespace string) bool {
	mesh := inv.options.Mesh
	manager := MainManager(mesh, namespace)
	switch {
	case !mesh.Running(), unreadable.isAssumed(), unreadable.is(manager):
		return true
	case manager == nil, manager.Kind == reconciler.HelmRelease: // this proves something only if such controllers mark their workloads
		return !slices.ContainsFunc(mesh.Workloads, func(w snapshot.Workload) bool {
			return w.ManagedBy != nil && w.ManagedBy.Kind != reconciler.HelmRelease
		})
	}
	return !slices.ContainsFunc(inv.deployers, func(d *deployer) bool { return d.is(manager) }) // it might declare an unknown controller
}
