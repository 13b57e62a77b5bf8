package lint

import (
	"iter"
	"math/big"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// targetIndex holds the destinations of each scope as a bit set, because hundreds of scopes can each have thousands of them.
type targetIndex struct {
	names       []string
	ids         map[string]int
	byScope     map[*result.Scope]*big.Int
	byRoutes    map[xdslist.PartsKey]*big.Int // overrides lead to the same destinations
	byListeners map[xdslist.Key[*result.Resource]]*big.Int
	hosts       xdslist.Segments[*result.Part, []int]
	listeners   xdslist.Segments[*result.Resource, *big.Int]
}

func (x *targetIndex) of(s *result.Scope) *big.Int {
	if known := x.byScope[s]; known != nil {
		return known
	}
	if x.byScope == nil {
		x.ids, x.byScope = map[string]int{}, map[*result.Scope]*big.Int{}
		x.byRoutes = map[xdslist.PartsKey]*big.Int{}
		x.byListeners = map[xdslist.Key[*result.Resource]]*big.Int{}
	}
	set := &big.Int{}
	for _, r := range s.Resources.RDS {
		if !xdslist.IsLong(r) {
			setBits(set, x.idsOf(xdslist.Parts(r)))
			continue
		}
		key := xdslist.KeyOfParts(r)
		if x.byRoutes[key] == nil {
			x.byRoutes[key] = &big.Int{}
			for _, ids := range x.hosts.Of(r.SharedParts, x.idsOf) {
				setBits(x.byRoutes[key], ids)
			}
		}
		set.Or(set, x.byRoutes[key])
	}
	set.Or(set, x.ofChains(s))
	x.byScope[s] = set
	return set
}

// ofChains returns the destinations of a scope's filter chains.
func (x *targetIndex) ofChains(s *result.Scope) *big.Int {
	key := xdslist.KeyOf(s.Resources.LDS)
	if x.byListeners[key] == nil {
		set := &big.Int{}
		for _, segment := range x.listeners.Of(s.Resources.LDS, x.ofListeners) {
			set.Or(set, segment)
		}
		x.byListeners[key] = set
	}
	return x.byListeners[key]
}

func (x *targetIndex) ofListeners(listeners []*result.Resource) *big.Int {
	set := &big.Int{}
	for _, r := range listeners {
		setBits(set, x.idsOf(xdslist.Parts(r)))
	}
	return set
}

func (x *targetIndex) idsOf(parts []*result.Part) (ids []int) {
	for _, part := range parts {
		for _, to := range part.To {
			ids = append(ids, x.id(strings.TrimPrefix(to, "cluster ")))
		}
	}
	return ids
}

func setBits(set *big.Int, ids []int) {
	for _, id := range ids {
		if set.Bit(id) == 0 {
			set.SetBit(set, id, 1)
		}
	}
}

func (x *targetIndex) id(name string) int {
	id, known := x.ids[name]
	if !known {
		id = len(x.names)
		x.ids[name], x.names = id, append(x.names, name)
	}
	return id
}

// leadsTo reports whether a route or a filter chain of a scope leads to a cluster.
func (p *Pass) leadsTo(s *result.Scope, cluster string) bool {
	set := p.targets.of(s)
	id, known := p.targets.ids[cluster]
	return known && set.Bit(id) == 1
}

// chainLeadsTo is like leadsTo, without the routes.
func (p *Pass) chainLeadsTo(s *result.Scope, cluster string) bool {
	return p.leadsTo(s, cluster) && p.targets.ofChains(s).Bit(p.targets.ids[cluster]) == 1
}

// leads yields the clusters that the routes and filter chains of a scope lead to.
func (p *Pass) leads(s *result.Scope) iter.Seq[string] {
	return func(yield func(string) bool) {
		set := p.targets.of(s)
		for id := range set.BitLen() {
			if set.Bit(id) == 1 && !yield(p.targets.names[id]) {
				return
			}
		}
	}
}

// scopesByClusters groups the scopes that share their list of clusters, as those without a Sidecar mostly do.
func (p *Pass) scopesByClusters() (groups [][]*result.Scope) {
	positions := map[**result.Resource]int{}
	for s := range p.scopes() {
		if len(s.Resources.CDS) == 0 {
			continue
		}
		list := &s.Resources.CDS[0]
		if _, known := positions[list]; !known {
			positions[list] = len(groups)
			groups = append(groups, nil)
		}
		groups[positions[list]] = append(groups[positions[list]], s)
	}
	return groups
}
