package report

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/results/reason"
)

func proxyCounts(d *result.Diff) (counts statements) {
	s := d.Summary
	s.Changed -= s.OnlyAssumed
	emptied := ""
	s.Emptied -= deletedWorkloads(d)
	if s.Emptied > 0 && s.Emptied+s.IdleRemoved > s.ToAmbient {
		emptied = ". " + count(s.Emptied, "workload has", "workloads have") + " no proxies left"
	}
	switch proxies := count(s.Proxies, "proxy", "proxies"); {
	case d.Unchanged:
		counts.state("no difference")
	case reason.IsSettled(d, reason.NoProxiesCode):
		i := slices.IndexFunc(d.Gaps, func(g result.Gap) bool { return g.Code == reason.NoProxiesCode })
		counts.state(d.Gaps[i].Text)
	case compared(s)+s.IdleChanged+s.IdleAdded+s.IdleRemoved+len(d.Calls) == 0 && effect.HasRealProxies(d):
		counts.state("no difference for idle workloads")
	case compared(s) == 0, s.Proxies == 0 && s.ToAmbient > 0:
	case s.Proxies == 0:
		counts.state("every proxy is either added or removed by the change")
	case s.Changed > 0 && s.Removed > 0:
		counts.state(fmt.Sprintf("of %s proxies, %s removed and %s%s",
			withCommas(s.Proxies+s.Removed), count(s.Removed, "is", "are"), count(s.Changed, "changes", "change"), emptied))
	case s.Changed > 0:
		counts.state(fmt.Sprintf("%s of %s %s", withCommas(s.Changed), proxies, verb(s.Changed, "changes", "change")))
	case s.Unknown > 0:
		counts.state("no known difference for " + proxies)
	case len(d.RevisionMoves) > 0, s.AssumedGatewaysChanged > 0:
		counts.state("the configuration of " + proxies + " is unchanged")
	case hasOtherEffects(d):
		counts.state("the configuration of " + proxies + " is unchanged")
	default:
		counts.state("no difference for " + proxies)
	}
	if s.IdleChanged > 0 {
		counts.state(count(s.IdleChanged, "idle workload changes", "idle workloads change"))
	}
	if s.AssumedChanged > 0 || s.AssumedSidecars > 0 && !effect.HasRealProxies(d) {
		counts.state(assumedCount(s))
	}
	if s.AssumedGatewaysChanged > 0 {
		counts.state(count(s.AssumedGatewaysChanged, "assumed gateway changes", "assumed gateways change"))
	}
	if s.Added > 0 {
		counts.state(count(s.Added, "proxy", "proxies") + " added")
	}
	if s.Removed > 0 && s.Changed == 0 {
		counts.state(count(s.Removed, "proxy", "proxies") + " removed" + emptied)
	}
	if s.IdleAdded > 0 {
		counts.state(count(s.IdleAdded, "idle workload gains a proxy", "idle workloads gain a proxy"))
	}
	if s.IdleRemoved > 0 {
		counts.state(count(s.IdleRemoved, "idle workload loses its proxy", "idle workloads lose their proxies"))
	}
	return counts
}

// deletedWorkloads counts the workloads that lose all their proxies only because their manifests are removed.
func deletedWorkloads(d *result.Diff) int {
	removed := sets.New[string]()
	for i := range d.Inputs {
		if d.Inputs[i].Change == "removed" {
			removed.Insert(d.Inputs[i].ID)
		}
	}
	deleted := sets.New[string]()
	for _, gone := range d.Gone {
		isEmptied := !gone.Idle && gone.Left == 0
		isDeleted := gone.WithoutProxy == 0 && len(gone.Inputs) > 0 && removed.HasAll(gone.Inputs...)
		if !isEmptied || !isDeleted {
			continue
		}
		for _, pod := range gone.Proxies {
			deleted.Insert(result.InCluster(gone.Namespace+"/"+cmp.Or(gone.Workload, pod), gone.Cluster))
		}
	}
	return len(deleted)
}

// compared is how many proxies either mesh has.
func compared(s result.DiffSummary) int { return s.Proxies + s.Added + s.Removed }

// hasOtherEffects reports a difference that is not in the configuration of a running proxy.
func hasOtherEffects(d *result.Diff) bool {
	s := d.Summary
	affectsRequests := len(d.Calls) > 0 || changesSourceRanges(d)
	return affectsRequests || s.IdleChanged+s.AssumedChanged+s.WithoutProxy > 0 || memoryChangeText(s.Memory) != ""
}
