package calls

import (
	"hash/maphash"
	"iter"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// loadCache holds the indexes that proxies share. In a mesh without Sidecars, all namespaces have
// the same listeners, clusters and route configurations, apart from their overrides.
type loadCache struct {
	listeners, clusters map[uint64]*Proxy                      // by the identities of the messages, which each value keeps alive
	tables              map[*routev3.RouteConfiguration]*table // without overrides
	identities          xdslist.Recent
	domains             map[tableShape]*exactDomains
	decoded             map[*listenerv3.Listener]*listener

	similarListeners   xdslist.References[byName[listenerAddress]]
	similarClusters    xdslist.References[byName[clusterv3.Cluster]]
	similarAssignments xdslist.References[byName[endpointv3.ClusterLoadAssignment]]
	similarRoutes      map[string]*xdslist.References[*hostList] // by name
}

// tableShape is equal for the route configurations that probably have their domains at the same positions.
type tableShape struct {
	name  string
	hosts int
}

func newLoadCache() loadCache {
	return loadCache{
		listeners: map[uint64]*Proxy{}, clusters: map[uint64]*Proxy{},
		tables: map[*routev3.RouteConfiguration]*table{}, domains: map[tableShape]*exactDomains{},
		decoded: map[*listenerv3.Listener]*listener{}, similarRoutes: map[string]*xdslist.References[*hostList]{},
	}
}

// hashMultiplier is the 64-bit FNV prime. It makes a sum of hashes depend on their order.
const hashMultiplier = 1099511628211

// identities returns a digest of the addresses of some messages.
func identities[M any](cache *loadCache, messages []*M) uint64 {
	return xdslist.Cached(&cache.identities, messages, func(list []*M) (digest uint64) {
		for _, m := range list {
			digest = digest*hashMultiplier + maphash.Comparable(digestSeed, m)
		}
		return digest
	})
}

// Load is like New, but the proxies of one Analyzer index and decode shared messages only once.
func (a *Analyzer) Load(m Messages) *Proxy {
	listeners := identities(&a.loaded, m.Listeners)
	p := *a.loadListeners(listeners, m.Listeners)
	p.clusterIdentity = mix(identities(&a.loaded, m.Clusters), identities(&a.loaded, m.Assignments))
	p.sharedIdentity = mix(listeners, p.clusterIdentity)
	upstream := a.loaded.loadClusters(p.clusterIdentity, Messages{Clusters: m.Clusters, Assignments: m.Assignments})
	p.clusters, p.used, p.assignments = upstream.clusters, upstream.used, upstream.assignments
	p.expressions, p.exampleCache, p.policyIndexes = a.matcher.expressions, a.matcher.exampleCache, a.matcher.policyIndexes
	p.memo = a.matcher.memo
	p.formulas, p.admissions, p.tables = map[ruling]formula{}, map[string]admission{}, make(map[string]*table, len(m.Routes))
	for _, routes := range m.Routes {
		t := a.loaded.tableOf(routes)
		if overrides := m.Overrides[routes.GetName()]; len(overrides) > 0 {
			t = &table{hostList: t.hostList, overrides: overrides}
		}
		p.tables[routes.GetName()] = t
		p.sharedIdentity = mix(p.sharedIdentity, maphash.Comparable(digestSeed, routes))
	}
	return &p
}

func (c *loadCache) tableOf(routes *routev3.RouteConfiguration) *table {
	if known := c.tables[routes]; known != nil {
		return known
	}
	t := newTable(routes, nil)
	c.tables[routes] = t
	if c.similarRoutes[routes.GetName()] == nil {
		c.similarRoutes[routes.GetName()] = &xdslist.References[*hostList]{}
	}
	references := c.similarRoutes[routes.GetName()]
	t.base, _ = references.Find(t.size(), func(base *hostList) (isSimilar bool) {
		t.delta, isSimilar = xdslist.DeltaOf(base.message.GetVirtualHosts(), routes.GetVirtualHosts(), (*routev3.VirtualHost).GetName)
		return isSimilar
	})
	if t.base != nil {
		return t
	}
	references.Add(t.size(), t.hostList)
	shape := tableShape{routes.GetName(), t.size()}
	if c.domains[shape] == nil {
		c.domains[shape] = t.exact
	}
	t.exact = c.domains[shape]
	return t
}

func (a *Analyzer) loadListeners(key uint64, listeners []*listenerv3.Listener) *Proxy {
	if known, ok := a.loaded.listeners[key]; ok {
		return known
	}
	p := &Proxy{listeners: make([]*listener, 0, len(listeners))}
	for _, message := range listeners {
		p.addListener(a.loadListener(message))
	}
	p.byAddress = indexSimilar(&a.loaded.similarListeners, addressesOf(p.listeners), (*listenerAddress).name)
	a.loaded.listeners[key] = p
	return p
}

func (a *Analyzer) loadListener(message *listenerv3.Listener) *listener {
	if known := a.loaded.decoded[message]; known != nil {
		return known
	}
	l := newListenerWith(message, func(fc *listenerv3.FilterChain) *chain { return a.entry(fc).chain })
	a.loaded.decoded[message] = l
	return l
}

func (c *loadCache) loadClusters(key uint64, m Messages) *Proxy {
	if known, ok := c.clusters[key]; ok {
		return known
	}
	p := &Proxy{
		clusters:    indexSimilar(&c.similarClusters, m.Clusters, (*clusterv3.Cluster).GetName),
		assignments: indexSimilar(&c.similarAssignments, m.Assignments, (*endpointv3.ClusterLoadAssignment).GetClusterName),
		used:        map[string]*cluster{},
	}
	c.clusters[key] = p
	return p
}

// WithClusters returns a copy of a proxy from Load with further clusters and load assignments, which replace those of the same name.
func (a *Analyzer) WithClusters(p *Proxy, clusters []*clusterv3.Cluster, assignments []*endpointv3.ClusterLoadAssignment) *Proxy {
	out := new(*p)
	out.formulas = map[ruling]formula{}
	out.admissions = map[string]admission{}
	if len(clusters)+len(assignments) == 0 {
		return out
	}
	out.clusters = p.clusters.with(nil, clusters, (*clusterv3.Cluster).GetName)
	out.assignments = p.assignments.with(nil, assignments, (*endpointv3.ClusterLoadAssignment).GetClusterName)
	out.used = map[string]*cluster{}
	added := mix(identities(&a.loaded, clusters), identities(&a.loaded, assignments))
	out.clusterIdentity = mix(p.clusterIdentity, added)
	out.sharedIdentity = mix(p.sharedIdentity, added)
	return out
}

// ClusterMessages returns the cluster and the load assignment with a name. Either can be nil.
func (p *Proxy) ClusterMessages(name string) (*clusterv3.Cluster, *endpointv3.ClusterLoadAssignment) {
	return p.clusters.get(name), p.assignments.get(name)
}

// SharedIdentity is equal for proxies from Load that share all their messages except the overrides. It is 0 for other proxies.
func (p *Proxy) SharedIdentity() uint64 { return p.sharedIdentity }

// WithoutOverrides returns the configuration that all proxies with the same SharedIdentity have in common.
func (p *Proxy) WithoutOverrides() *Proxy {
	shared := new(*p)
	shared.tables = make(map[string]*table, len(p.tables))
	for name, t := range p.tables {
		shared.tables[name] = &table{hostList: t.hostList}
	}
	return shared
}

// Overrides yields each override with its domains, in no particular order.
func (p *Proxy) Overrides() iter.Seq2[VirtualHostID, []string] {
	return func(yield func(VirtualHostID, []string) bool) {
		for name, t := range p.tables {
			for _, host := range t.overrides {
				if !yield(VirtualHostID{name, host}, host.GetDomains()) {
					return
				}
			}
		}
	}
}
