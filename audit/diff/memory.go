package diff

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// compareMemory compares the largest proxy of each workload. Replicas can differ by their nodes, and move between them.
func compareMemory(base, head *result.Audit) (out result.MemoryChange) {
	if lacksMemory(base) || lacksMemory(head) {
		return result.MemoryChange{Unknown: true}
	}
	out.Total = result.Growth{Base: base.Mesh.Totals.MemoryBytes, Head: head.Mesh.Totals.MemoryBytes}
	key := func(a *result.Audit, p *result.Proxy) proxyName {
		if p.Workload == "" {
			return nameOf(a, p)
		}
		return workloadOf(a, p)
	}
	before := map[proxyName]int64{}
	for i := range base.Proxies {
		k := key(base, &base.Proxies[i])
		before[k] = max(before[k], base.Proxies[i].Memory.StartBytes)
	}
	for i := range head.Proxies {
		p := &head.Proxies[i]
		growth := result.Growth{Base: before[key(head, p)], Head: p.Memory.StartBytes}
		if growth.Base == 0 || growth.Percent() <= out.MostPercent.Bytes.Percent() && growth.Delta() <= out.MostBytes.Bytes.Delta() {
			continue
		}
		_, workload, _ := strings.Cut(p.Workload, "/")
		grown := result.ProxyGrowth{Workload: result.InCluster(p.Namespace+"/"+cmp.Or(workload, p.Name), p.Cluster), Bytes: growth}
		if growth.Percent() > out.MostPercent.Bytes.Percent() {
			out.MostPercent = grown
		}
		if growth.Delta() > out.MostBytes.Bytes.Delta() {
			out.MostBytes = grown
		}
	}
	return out
}

// lacksMemory reports a saved report from a version that did not estimate memory.
func lacksMemory(a *result.Audit) bool {
	return a.Mesh.Totals.MemoryBytes == 0 &&
		slices.ContainsFunc(a.Proxies, func(p result.Proxy) bool { return p.Kind == result.Sidecar || p.Kind == result.Router })
}
