package suggest

import (
	"sync"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/capacity"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/audit/traffic"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/analyze/pushes"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/shared/background"
	"github.com/mesh-audit/mesh-audit/internal/shared/xdslist"
)

// baseline is the current mesh and its traffic, indexed for the control planes of one cluster. Only its caches change.
type baseline struct {
	pushes *pushes.Workload // nil without istiod's log

	snap         *snapshot.Snapshot
	traffic      *traffic.Seen // can be nil
	home         *mesh.Cluster // where the proposals are applied
	views        []*mesh.View  // the control planes that read its Sidecars
	current      *audit.Computation
	network      *dataplane.Network
	inventory    func() *inventory.Inventory // not the network's, which a concurrent comparison changes
	capacity     *result.Capacity
	base         *model
	dependencies *dependency.Index
	imports      *dependency.SidecarCheck
	indexes      map[string]*dependency.Hosts // by revision

	graphs     map[*scope.Scope]*routeGraph
	routeSets  map[xdslist.Key[*mesh.VirtualService]]routeSet
	routeIDs   map[*mesh.VirtualService]int
	revisioned map[string]result.Ref // a resource for each value of the istio.io/rev label; built on first use
	witnesses  *dependency.Witnesses // for clients whose own reports do not count; built on first use
	witnessed  map[string]bool       // the hosts whose servers report all of those clients
}

func newBaseline(current *audit.Computation, home *mesh.Cluster, seen *traffic.Seen) *baseline {
	snap := current.Mesh().Snapshot
	b := &baseline{
		snap: snap, traffic: seen, home: home, views: current.Mesh().ViewsOf(home), current: current,
		dependencies: dependency.New(current.Mesh(), seen),
		network:      networkOf(current),
		inventory:    sync.OnceValue(func() *inventory.Inventory { return inventory.Of(current.Mesh()) }),
		capacity:     capacity.Estimate(capacity.Question{Snapshot: snap, Audit: current.Audit}),
		indexes:      map[string]*dependency.Hosts{},
		graphs:       map[*scope.Scope]*routeGraph{},
		routeSets:    map[xdslist.Key[*mesh.VirtualService]]routeSet{},
		routeIDs:     map[*mesh.VirtualService]int{},
	}
	waitForObservations := background.Start(b.dependencies.Observations)
	b.base = b.newAuditedModel(current)
	for _, view := range b.views {
		b.indexes[view.Revision] = b.dependencies.Hosts(view)
	}
	b.imports = b.dependencies.NewSidecarCheck(waitForObservations())
	return b
}

func (b *baseline) index(view *mesh.View) *dependency.Hosts { return b.indexes[view.Revision] }
