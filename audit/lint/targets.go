package lint

import (
	"iter"
	"math/big"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/xdslist"
)

// targetIndex holds the destinations of each scope as a bit set, because hundreds of scopes can each have thousands of them.
type targetIndex struct {
	names     []string
	ids       map[string]int
	byScope   map[*result.Scope]*big.Int
	byRoutes  map[xdslist.PartsKey]*big.Int // overrides lead to the same destinations
	hosts     xdslist.Segments[*result.Part, []int]
	listeners xdslist.Segments[*result.Resource, []int]
}

func (x *targetIndex) of(s *result.Scope) *big.Int {
	if known := x.byScope[s]; known != nil {
		return known
	}
	if x.byScope == nil {
		x.ids, x.byScope = map[string]int{}, map[*result.Scope]*big.Int{}
		x.byRoutes = map[xdslist.PartsKey]*big.Int{}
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
	for _, ids := range x.listeners.Of(s.Resources.LDS, x.idsOfListeners) {
		setBits(set, ids)
	}
	x.byScope[s] = set
	return set
}

func (x *targetIndex) idsOfListeners(listeners []*result.Resource) (ids []int) {
	for _, r := range listeners {
		ids = append(ids, x.idsOf(xdslist.Parts(r))...)
	}
	return slices.Compact(ids) // the listeners of a headless Service's endpoints lead to one cluster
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
