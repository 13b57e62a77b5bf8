package complete

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Generated returns the workloads, Services and routes that Apply would add on behalf of controllers:
// Argo Rollouts, Flagger and istiod's gateway deployment controller. It does not add them to r.
func Generated(r *load.Result, overrides snapshot.Overrides) []load.Object {
	scratch := &load.Result{Objects: slices.Clone(r.Objects)}
	c := &completer{read: scratch, mesh: findMesh(r, overrides), around: &Around{}}
	c.delivery()
	c.flaggerRoutes()
	c.gateways()
	return scratch.Objects[len(r.Objects):]
}
