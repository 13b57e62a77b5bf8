package diff

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// compareMemory compares the largest proxy of each workload. Replicas can differ by their nodes, and move between them.
func compareMemory(base, head *result.Audit) (out result.MemoryChange, all []result.ProxyGrowth) {
	if lacksMemory(base) || lacksMemory(head) {
		return result.MemoryChange{Unknown: true}, nil
	}
	out.Total = result.Growth{Base: base.Mesh.Totals.MemoryBytes, Head: head.Mesh.Totals.MemoryBytes}
	out.Ambient = compareKinds(base, head)
	key := func(a *result.Audit, p *result.Proxy) workloadKey {
		if p.Workload == "" {
			return workloadKey{nameOf(a, p), p.Idle}
		}
		return workloadOf(a, p)
	}
	before := map[workloadKey]int64{}
	wasUnpriced := map[workloadKey]bool{}
	out.BaseIsAssumed = !slices.ContainsFunc(base.Proxies, func(p result.Proxy) bool { return !p.AssumedGateway && p.AssumedFor == "" })
	for i := range base.Proxies {
		if base.Proxies[i].AssumedGateway {
			continue
		}
		k := key(base, &base.Proxies[i])
		if base.Proxies[i].Memory.UnpricedFilters {
			wasUnpriced[k] = true
		}
		before[k] = max(before[k], base.Proxies[i].Memory.StartBytes)
	}
	positions := map[string]int{} // in all, by workload
	for i := range head.Proxies {
		p := &head.Proxies[i]
		growth := result.Growth{Base: before[key(head, p)], Head: p.Memory.StartBytes}
		wasPriced := growth.Base > 0 && !wasUnpriced[key(head, p)]
		if p.Memory.UnpricedFilters && wasPriced && !p.Idle {
			out.NewlyUnpriced++
		}
		if growth.Base == 0 || growth.Delta() <= 0 || p.AssumedGateway {
			continue
		}
		_, workload, _ := strings.Cut(p.Workload, "/")
		grown := result.ProxyGrowth{Workload: result.InCluster(p.Namespace+"/"+cmp.Or(workload, p.Name), p.Cluster), Bytes: growth}
		grown.AssumedFor = p.AssumedFor
		if at, isListed := positions[grown.Workload]; !isListed {
			positions[grown.Workload] = len(all)
			all = append(all, grown)
		} else if growth.Delta() > all[at].Bytes.Delta() {
			all[at] = grown
		}
		if growth.Percent() > out.MostPercent.Bytes.Percent() {
			out.MostPercent = grown
		}
		if growth.Delta() > out.MostBytes.Bytes.Delta() {
			out.MostBytes = grown
		}
	}
	return out, all
}

// compareKinds returns nil if neither mesh uses ambient mode.
func compareKinds(base, head *result.Audit) *result.AmbientChange {
	out := &result.AmbientChange{ZtunnelOmitted: base.Mesh.ZtunnelOmitted || head.Mesh.ZtunnelOmitted}
	kinds := map[string]*result.ProxyTotals{
		result.Sidecar: &out.Sidecars, result.Router: &out.Gateways, result.Waypoint: &out.Waypoints, result.Ztunnel: &out.Ztunnels,
	}
	add := func(a *result.Audit, side func(*result.Growth) *int64) {
		for i := range a.Groups {
			if g := &a.Groups[i]; kinds[g.Kind] != nil {
				*side(&kinds[g.Kind].Proxies) += int64(g.Proxies)
				*side(&kinds[g.Kind].Bytes) += int64(g.Proxies) * g.Bytes.Total
			}
		}
		for i := range a.Proxies {
			if p := &a.Proxies[i]; kinds[p.Kind] != nil && !p.Idle {
				*side(&kinds[p.Kind].MemoryBytes) += p.Memory.StartBytes
				out.PerNode = out.PerNode || p.Memory.PerNode
			}
		}
	}
	add(base, func(g *result.Growth) *int64 { return &g.Base })
	add(head, func(g *result.Growth) *int64 { return &g.Head })
	if none := (result.ProxyTotals{}); out.Ztunnels == none && out.Waypoints == none && !out.ZtunnelOmitted {
		return nil
	}
	return out
}

// lacksMemory reports a saved report from a version that did not estimate the memory of every kind of proxy.
func lacksMemory(a *result.Audit) bool {
	return slices.ContainsFunc(a.Proxies, func(p result.Proxy) bool { return p.Memory.StartBytes == 0 && p.Kind != result.Pod })
}
