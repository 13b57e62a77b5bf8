package calls

import (
	"hash/maphash"
	"iter"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
)

// loadCache holds the indexes that proxies share. In a mesh without Sidecars, all namespaces have
// the same listeners, clusters and route configurations, apart from their overrides.
type loadCache struct {
	listeners, clusters map[uint64]partialProxy                // by the identities of the messages
	tables              map[*routev3.RouteConfiguration]*table // without overrides
	identities          map[messageList]uint64
	domains             map[tableShape]*exactDomains
}

// tableShape is equal for the route configurations that probably have their domains at the same positions.
type tableShape struct {
	name  string
	hosts int
}

// messageList identifies a list of messages by its storage.
type messageList struct {
	first  any // the address of the first element
	length int
}

type partialProxy struct {
	*Proxy
	messages Messages // keeps the addresses in the cache key from being reused
}

func newLoadCache() loadCache {
	return loadCache{
		listeners: map[uint64]partialProxy{}, clusters: map[uint64]partialProxy{},
		tables: map[*routev3.RouteConfiguration]*table{}, identities: map[messageList]uint64{}, domains: map[tableShape]*exactDomains{},
	}
}

// minCachedList is the length from which hashing a list of messages costs more than a cache entry.
const minCachedList = 64

// identities returns a digest of the addresses of some messages.
func identities[M any](cache *loadCache, messages []*M) (digest uint64) {
	if len(messages) == 0 {
		return 0
	}
	list := messageList{&messages[0], len(messages)}
	if known, ok := cache.identities[list]; ok {
		return known
	}
	for _, m := range messages {
		digest = mix(digest, maphash.Comparable(digestSeed, m))
	}
	if len(messages) >= minCachedList {
		cache.identities[list] = digest
	}
	return digest
}

// Load is like New, but the proxies of one Analyzer index and decode shared messages only once.
func (a *Analyzer) Load(m Messages) *Proxy {
	listeners := identities(&a.loaded, m.Listeners)
	p := *a.loadPart(a.loaded.listeners, listeners, Messages{Listeners: m.Listeners})
	p.clusterIdentity = mix(identities(&a.loaded, m.Clusters), identities(&a.loaded, m.Assignments))
	p.sharedIdentity = mix(listeners, p.clusterIdentity)
	upstream := a.loadPart(a.loaded.clusters, p.clusterIdentity, Messages{Clusters: m.Clusters, Assignments: m.Assignments})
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
	shape := tableShape{routes.GetName(), t.size()}
	if c.domains[shape] == nil {
		c.domains[shape] = t.exact
	}
	t.exact = c.domains[shape]
	c.tables[routes] = t
	return t
}

func (a *Analyzer) loadPart(cache map[uint64]partialProxy, key uint64, m Messages) *Proxy {
	if known, ok := cache[key]; ok {
		return known.Proxy
	}
	p := indexMessages(m)
	for _, l := range p.listeners {
		for i, c := range l.chains {
			l.chains[i] = a.entry(c.message).chain
		}
		if l.other != nil {
			l.other = a.entry(l.other.message).chain
		}
	}
	cache[key] = partialProxy{p, m}
	return p
}

// ClusterIdentity is equal for proxies from Load that share all their cluster and endpoint messages. It is 0 for other proxies.
func (p *Proxy) ClusterIdentity() uint64 { return p.clusterIdentity }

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
