package suggest

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// overlay describes the services of a scope by their differences from a scope that many namespaces share.
type overlay struct {
	shared         *scope.Scope // the scope itself if it comes from a Sidecar
	removed, added []*scope.Service
}

func overlayOf(s *scope.Scope) overlay {
	hosts := s.Overrides().Services
	if len(hosts) == 0 || edits.NoShortcuts {
		return overlay{shared: s}
	}
	o := overlay{shared: s.WithoutOverrides()}
	for _, host := range hosts {
		o.added = append(o.added, s.Service(host))
		if replaced := o.shared.Service(host); replaced != nil {
			o.removed = append(o.removed, replaced)
		}
	}
	return o
}

// serviceIndex has the positions in a list of services.
type serviceIndex struct {
	byHost, byNamespace map[string][]int
}

func newServiceIndex(size int) serviceIndex {
	return serviceIndex{make(map[string][]int, size), map[string][]int{}}
}

func (x serviceIndex) add(position int, svc *scope.Service) {
	x.byHost[svc.Host] = append(x.byHost[svc.Host], position)
	x.byNamespace[svc.Namespace] = append(x.byNamespace[svc.Namespace], position)
}

// importedServices indexes an egress listener, so that drafting a Sidecar does not read every service of the mesh.
type importedServices struct {
	*scope.EgressListener
	shared serviceIndex  // of the same listener in overlay.shared
	delta  xdslist.Delta // from that listener
	own    serviceIndex  // of delta.Added
	routes routeSet
}

// importedBy returns the index of a scope's egress listener. Consecutive drafts mostly narrow the same one.
func (dr *drafter) importedBy(s *scope.Scope, listener int) *importedServices {
	own := s.Egress[listener]
	if dr.imported != nil && dr.imported.EgressListener == own {
		return dr.imported
	}
	o := overlayOf(s)
	shared := o.shared.Egress[listener].Services
	x := &importedServices{EgressListener: own, own: newServiceIndex(0), routes: dr.importedRoutes(own)}
	x.shared = xdslist.Cached(&dr.serviceIndexes, shared, indexServices)
	for _, svc := range o.removed {
		x.delta.Removed = append(x.delta.Removed, x.shared.byHost[svc.Host]...)
	}
	slices.Sort(x.delta.Removed)
	kept := xdslist.Splice(shared, x.delta.Removed, nil, nil)
	for i, svc := range own.Services {
		if len(kept) > 0 && kept[0] == svc {
			kept = kept[1:]
			continue
		}
		x.delta.Added = append(x.delta.Added, i)
		x.own.add(i, svc)
	}
	dr.imported = x
	return x
}

func indexServices(services []*scope.Service) serviceIndex {
	x := newServiceIndex(len(services))
	for i, svc := range services {
		x.add(i, svc)
	}
	return x
}

// appendPositions adds the positions in Services for an entry of each index.
func (x *importedServices) appendPositions(positions, shared, own []int) []int {
	for _, i := range shared {
		if position := x.delta.Position(i); position >= 0 {
			positions = append(positions, position)
		}
	}
	return append(positions, own...)
}

func (x *importedServices) positionsOf(hosts needs) (positions []int) {
	for host := range hosts {
		if hosts.has(host) {
			positions = x.appendPositions(positions, x.shared.byHost[host], x.own.byHost[host])
		}
	}
	return positions
}

// relevantTo returns, in order, the services that a list can import once it has some hosts.
func (x *importedServices) relevantTo(l *hostList, hosts needs) (services []*scope.Service) {
	if len(l.patterns["*"]) > 0 {
		return x.Services
	}
	namespaces := sortedKeys(l.patterns)
	positions := x.positionsOf(hosts)
	for _, i := range positions {
		svc := x.Services[i]
		importsOthers := dependency.IsGenerated(svc.Service) || len(svc.Aliases) > 0 || hostname.IsWildcard(svc.Host) ||
			!validEntry(svc.Namespace+"/"+svc.Host) || l.hasVariable(svc.Host)
		if importsOthers && !slices.Contains(namespaces, svc.Namespace) {
			namespaces = append(namespaces, svc.Namespace)
		}
	}
	for _, namespace := range namespaces {
		positions = x.appendPositions(positions, x.shared.byNamespace[namespace], x.own.byNamespace[namespace])
	}
	slices.Sort(positions)
	for _, i := range slices.Compact(positions) {
		services = append(services, x.Services[i])
	}
	return services
}
