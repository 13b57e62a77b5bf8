package suggest

import (
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/advise/pushes"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// baseline is the current mesh and its traffic, indexed for the control planes of one cluster. Only its caches change.
type baseline struct {
	pushes *pushes.Workload // nil without istiod's log
	// onlyClients omits the evidence that shows only who defines or serves a host. A Sidecar must still import such a host.
	onlyClients bool
	// bypassingScrapers has, with onlyClients, the sidecar of each metrics scraper that has its own outbound capture settings.
	bypassingScrapers map[dependency.Client]*mesh.Proxy

	mesh         *mesh.Mesh // that of current, except that it can have more idle pods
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
	dependencies := dependency.New(current.Mesh(), seen)
	waitForObservations := background.Start(dependencies.Observations)
	b := indexMesh(current, home, dependencies, seen)
	b.network = networkOf(current)
	b.capacity = capacity.Estimate(capacity.Question{Snapshot: b.snap, Audit: current.Audit})
	b.base = b.newAuditedModel(current)
	b.imports = b.dependencies.NewSidecarCheck(waitForObservations())
	return b
}

// indexMesh returns a baseline without the parts that depend on the predicted configuration.
func indexMesh(current *audit.Computation, home *mesh.Cluster, dependencies *dependency.Index, seen *traffic.Seen) *baseline {
	m := dependencies.Mesh()
	b := &baseline{
		mesh: m, snap: m.Snapshot, traffic: seen, home: home, views: m.ViewsOf(home), current: current,
		dependencies: dependencies,
		inventory:    sync.OnceValue(func() *inventory.Inventory { return inventory.Of(m) }),
		indexes:      map[string]*dependency.Hosts{},
		graphs:       map[*scope.Scope]*routeGraph{},
		routeSets:    map[xdslist.Key[*mesh.VirtualService]]routeSet{},
		routeIDs:     map[*mesh.VirtualService]int{},
	}
	for _, view := range b.views {
		b.indexes[view.Revision] = dependencies.Hosts(view)
	}
	return b
}

func (b *baseline) index(view *mesh.View) *dependency.Hosts { return b.indexes[view.Revision] }
