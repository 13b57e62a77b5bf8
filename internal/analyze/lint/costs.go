package lint

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// What costs less than a twentieth of a connection is no finding, nor what costs less
// than leastCost bytes of it, unless the rule is asked for.
const (
	leastShare = 20
	leastCost  = 1_000_000
)

// costs reports that so many bytes of a group's connections are worth a finding.
// The minimum size applies to total, which includes the related costs.
func (p *Pass) costs(g *result.Group, bytes, total int64) bool {
	isLargeShare := bytes > 0 && bytes*leastShare >= g.Bytes.Total
	return isLargeShare && (p.smallCosts || total >= leastCost)
}

// cost is what something takes of the connections of some groups.
type cost struct {
	groups []*result.Group
	bytes  int64 // of a connection of the first
}

// String is the share of a connection.
func (c *cost) String() string {
	all := c.groups[0].Bytes.Total
	return fmt.Sprintf("%d%% of a proxy's configuration (%d of %d kB)", 100*c.bytes/all, c.bytes/1000, all/1000)
}

// weigh adds up the clusters, load assignments and listeners of each scope by what they
// are for (empty: nothing that counts), and returns what is worth a finding.
func (p *Pass) weigh(view *mesh.View, kind string, of func(s *result.Scope, r *result.Resource) string) map[string]*cost {
	return p.weighScopes(view, kind, func(s *result.Scope) map[string]int64 {
		sums := map[string]int64{}
		for _, xdsType := range []string{"cds", "eds", "lds"} {
			for _, r := range *s.Resources.Of(xdsType) {
				if r.Service == "" {
					continue
				}
				if key := of(s, r); key != "" {
					sums[key] += r.Bytes
				}
			}
		}
		return sums
	})
}

// listenerSums returns a function that adds up the bytes of a scope's listeners by a key. It omits the listeners with the zero key.
func listenerSums[K comparable](keyOf func(*result.Resource) K) func(*result.Scope) map[K]int64 {
	var segments xdslist.Segments[*result.Resource, map[K]int64]
	summarize := func(listeners []*result.Resource) map[K]int64 {
		var none K
		sums := map[K]int64{}
		for _, r := range listeners {
			if key := keyOf(r); key != none {
				sums[key] += r.Bytes
			}
		}
		return sums
	}
	return func(s *result.Scope) map[K]int64 {
		total := map[K]int64{}
		for _, sums := range segments.Of(s.Resources.LDS, summarize) {
			for key, bytes := range sums {
				total[key] += bytes
			}
		}
		return total
	}
}

// weighScopes returns the sums of each scope that are worth a finding. The sums must be of one kind, because they
// reach the minimum size together.
func (p *Pass) weighScopes(view *mesh.View, kind string, sumsOf func(*result.Scope) map[string]int64) map[string]*cost {
	out := map[string]*cost{}
	for s, at := range p.scopes() {
		groups := p.groups[s.ID]
		isLarge := func(g *result.Group) bool { return p.costs(g, g.Bytes.Total, g.Bytes.Total) }
		if at.View != view || groups[0].Kind != kind || !slices.ContainsFunc(groups, isLarge) {
			continue
		}
		sums := sumsOf(s)
		var total int64
		for _, sum := range sums {
			total += sum
		}
		for key, sum := range sums {
			for _, g := range groups {
				if !p.costs(g, sum, total) {
					continue
				}
				if out[key] == nil {
					out[key] = &cost{bytes: sum}
				}
				out[key].groups = append(out[key].groups, g)
			}
		}
	}
	return out
}

// listener reports a resource that is one.
func listener(s *result.Scope, r *result.Resource) bool { return named(s.Resources.LDS, r.Name) == r }
