package audit

import (
	"cmp"
	"reflect"
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// keptScopes lets a run take the scopes of the namespaces whose Sidecars did not change from an earlier computation.
// Those usually include the largest scopes: the gateways', and those of namespaces without a Sidecar.
// With 480 nodes, that saves about a third of such a prediction's allocations.
type keptScopes struct {
	batches [][]*batch // of each view
	touched map[string]bool
}

// scopesToKeep returns nil unless only the Sidecars of ordinary namespaces differ. It requires Options.Sizes, because
// the reasons of kept scopes would need new numbers.
func (c *Computation) scopesToKeep(r *run) *keptScopes {
	base, head := c.mesh.Snapshot, r.mesh.Snapshot
	// withMembers knows only one cluster.
	isComparable := r.o.Sizes && len(c.batches) == len(r.mesh.Views) && len(base.Remotes) == 0
	if !isComparable || len(r.o.Watch) > 0 || !edits.ReplacesSidecars(base, head) {
		return nil
	}
	kept := &keptScopes{batches: c.batches, touched: map[string]bool{}}
	for _, sides := range [][2][]snapshot.Config[*networking.Sidecar]{{base.Sidecars, head.Sidecars}, {head.Sidecars, base.Sidecars}} {
		for i := range sides[0] {
			s := &sides[0][i]
			if reflect.DeepEqual(s, snapshot.Find(sides[1], s.Key())) {
				continue
			}
			if c.isRoot(r, s.Namespace) {
				return nil
			}
			kept.touched[s.Namespace] = true
		}
	}
	return kept
}

// toCompute accepts a nil receiver.
func (k *keptScopes) toCompute(proxies []*mesh.Proxy) []*mesh.Proxy {
	if k == nil {
		return proxies
	}
	return slices.DeleteFunc(slices.Clone(proxies), func(p *mesh.Proxy) bool { return !k.touched[p.Namespace] })
}

// merge returns the computed and the kept scopes of a view, in the order of a complete run. It accepts a nil receiver.
func (k *keptScopes) merge(view int, computed []*batch, proxies []*mesh.Proxy) []*batch {
	if k == nil {
		return computed
	}
	type sourcedScope struct {
		*xds.ScopeResult
		source *xds.Projection // has the services that the scope's fans name
	}
	var scopes []sourcedScope
	first := &batch{builder: computed[0].builder, projection: &xds.Projection{}}
	for _, b := range computed {
		first.projection.Gaps = append(first.projection.Gaps, b.projection.Gaps...)
		for _, s := range b.projection.Scopes {
			scopes = append(scopes, sourcedScope{s, b.projection})
		}
	}
	byName := proxiesByName(proxies)
	for _, b := range k.batches[view] {
		first.projection.Gaps = append(first.projection.Gaps, gapsOutside(b.projection.Gaps, k.touched)...)
		for _, s := range withMembers(b.projection, byName).Scopes {
			if !k.touched[s.Namespace()] {
				scopes = append(scopes, sourcedScope{s, b.projection})
			}
		}
	}
	slices.SortStableFunc(scopes, func(x, y sourcedScope) int {
		return cmp.Or(idleRank(x.ScopeResult)-idleRank(y.ScopeResult), cmp.Compare(x.Namespace(), y.Namespace()))
	})
	merged := []*batch{first}
	for i, s := range scopes {
		if i == 0 || s.source != scopes[i-1].source {
			merged = append(merged, &batch{projection: &xds.Projection{Services: s.source.Services}})
		}
		last := merged[len(merged)-1].projection
		last.Scopes = append(last.Scopes, s.ScopeResult)
	}
	return merged
}

// idleRank is 1 for a scope that has only idle proxies, and otherwise 0.
func idleRank(s *xds.ScopeResult) int {
	if s.Groups[0].Members[0].Pod.Idle {
		return 1
	}
	return 0
}
