package gate

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/results/reason"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// withoutAssumed returns the part of a comparison that real proxies show. Only that part can fail a condition other than any.
func withoutAssumed(d *result.Diff) *result.Diff {
	if d.Summary.AssumedSidecars == 0 {
		return d
	}
	out := *d
	out.Groups = slices.DeleteFunc(slices.Clone(d.Groups), func(g result.DiffGroup) bool { return g.AssumedFor != "" })
	out.Findings.New = slices.DeleteFunc(slices.Clone(d.Findings.New), func(f result.Finding) bool { return f.Assumed })
	isAssumed := func(g result.ProxyGrowth) bool { return g.AssumedFor != "" }
	out.MemoryGrowth = slices.DeleteFunc(slices.Clone(d.MemoryGrowth), isAssumed)
	if len(out.Groups) == 0 {
		out.Order = result.Order{}
	}
	groups := sets.New[string]()
	for i := range out.Groups {
		groups.Insert(out.Groups[i].ID)
	}
	isReal := map[string]bool{}
	for _, audience := range d.Audiences {
		isReal[audience.ID] = groups.HasAny(audience.Groups...)
	}
	changes := slices.DeleteFunc(slices.Clone(d.Changes), func(c result.Change) bool { return !isReal[c.Audience] || c.Kind == result.Lost })
	counts := map[result.ChangeKind]int{}
	for c := range xdslist.Expand(changes) {
		if !unseen.IsAnyService(c.Service, c.Resource) {
			counts[c.Kind]++
		}
	}
	out.Summary.Gained = counts[result.Gained]
	out.Summary.Altered = counts[result.Changed]
	out.Summary.Moved = counts[result.Moved]
	return &out
}

// assumedObstacle explains why a condition that no real proxy matches might match for the workloads that the input lacks.
func (c *Condition) assumedObstacle(d *result.Diff) effect.Message {
	position := slices.IndexFunc(d.Gaps, func(gap result.Gap) bool { return gap.Code == unseen.PodListenersCode })
	if position >= 0 && c.limit != nil {
		return effect.Problem("%s%s", reason.Subject(d.Gaps[position].Object), d.Gaps[position].Text).Next(unseen.SupplyWorkloads)
	}
	if d.Summary.AssumedSidecars == 0 {
		return effect.Message{}
	}
	if match := c.match(d.Proven()); match != "" {
		return effect.Problem("%s, but the input lacks the workloads that would confirm it.", match).Next(unseen.SupplyWorkloads)
	}
	needsRealProxies := c.subject == proxyMemory || c.subject == totalConfig
	grows := slices.ContainsFunc(d.Groups, func(g result.DiffGroup) bool { return g.AssumedFor != "" && g.Growth().Delta() > 0 })
	if needsRealProxies && grows && !effect.HasRealProxies(d) {
		return effect.Problem("the configuration of each sidecar can grow, but the input has no workloads to count.").Next(unseen.SupplyWorkloads)
	}
	return effect.Message{}
}
