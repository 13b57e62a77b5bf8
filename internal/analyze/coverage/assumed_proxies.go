package coverage

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
	"github.com/mesh-audit/mesh-audit/internal/shared/unseen"
)

// inboundKinds are the kinds that can change how a server or gateway handles a request.
var inboundKinds = []string{"AuthorizationPolicy", "RequestAuthentication", "EnvoyFilter", "WasmPlugin", "NetworkPolicy"}

// checkOnlyAssumedProxies covers a mesh whose only proxies are assumed sidecars. They show what clients do,
// but not what gateways, servers or ambient workloads do.
func (c *Comparison) checkOnlyAssumedProxies() {
	if effect.HasRealProxies(c.Diff) || len(c.edits) == 0 {
		return
	}
	isReported := map[snapshot.Key]bool{}
	for i := range c.Diff.Gaps {
		if gap := &c.Diff.Gaps[i]; gap.Blocking() {
			isReported[keyOf(gap.Object)] = true
		}
	}
	block := func(object result.Ref, problem string) {
		if !isReported[keyOf(object)] {
			c.gaps.Block("proxy-missing", object, "%s", effect.Wording(problem+" "+unseen.SupplyWorkloads))
		}
		isReported[keyOf(object)] = true
	}
	for _, snap := range []*snapshot.Snapshot{c.Head.Mesh.Snapshot, c.Base.Mesh.Snapshot} {
		for i := range snap.Gateways {
			block(snap.Gateways[i].Ref(), "This Gateway has no pods in the input, so its requests cannot be checked.")
		}
		for i := range c.edits {
			ref := c.edits[i].Ref()
			ns := snapshot.Find(snap.Namespaces, snapshot.Key{Kind: "Namespace", Name: cmp.Or(ref.Namespace, ref.Name)})
			isAmbient := ns != nil && snapshot.RequestsAmbient(ns.Labels, nil)
			if isAmbient || slices.Contains(inboundKinds, ref.Kind) {
				block(ref, "This resource changed, and the workloads that it applies to are not in the input.")
			}
		}
	}
}
