package coverage

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// checkAbsentClients covers the Service ports that a NetworkPolicy opens only to pods outside the input.
// Every traced request to such a port is blocked on both sides, so none shows that the change stops serving it.
func (c *Comparison) checkAbsentClients() {
	policies := c.Base.NetworkPolicies()
	if policies == nil || c.Base.Inventory().Complete() {
		return
	}
	for _, pod := range c.Base.Pods() {
		for _, target := range pod.Proxy().Targets {
			now := c.Head.Service(target.Service.Namespace, target.Service.ObjectName)
			isServed := now != nil && (now.IsAlias() || now.Port(target.Port.Number) != nil && len(c.Head.Backends(now)) > 0)
			if isServed || pod.Idle || !target.Service.Kubernetes {
				continue
			}
			policy := policies.AbsentClient(pod.Pod, target.TargetPort, c.Base.Mesh.Snapshot.Pods)
			// A change that also removes the policy retires the client's access on purpose.
			remains := snapshot.Find(c.Head.Mesh.Snapshot.NetworkPolicies, keyOf(policy)) != nil
			isReported := slices.ContainsFunc(c.Diff.Calls, func(call result.CallChange) bool { return call.Host == target.Service.Host })
			if remains && !isReported {
				c.gaps.Add(effect.Bind(effect.Unknown("absent-network-client", target.Service.Ref,
					effect.Problem("the change stops serving port %d, but NetworkPolicy %s/%s allows a client that is not in the input.",
						target.Port.Number, policy.Namespace, policy.Name).
						Next("Keep the port and its pods, or use --on with a cluster snapshot to check that client."))))
			}
		}
	}
}
