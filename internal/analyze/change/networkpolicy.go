package change

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// skipIncompletePolicies handles NetworkPolicies that cut a proxy off from istiod or DNS in both meshes. A working mesh has no
// such proxy, so the input probably lacks some policies of that namespace. Enforcing the rest would fail every request
// on both sides, which would hide any change.
func (a *Analysis) skipIncompletePolicies(ctx context.Context, sides [2]Side) error {
	base, head := a.networks[reach.Base], a.networks[reach.Head]
	if base.NetworkPolicies() == nil && !base.Mesh.Multicluster() {
		return nil
	}
	// Skipping a client's egress policies can reveal a block by istiod's ingress policies, so this takes up to two rounds.
	for blocks := cutOffInBoth(base, head); len(blocks) > 0; blocks = cutOffInBoth(base, head) {
		for _, block := range blocks {
			a.markIncomplete(block)
		}
		base.FilterNetworkPolicies(a.enforcesPolicies)
		head.FilterNetworkPolicies(a.enforcesPolicies)
	}
	if len(a.incompletePolicies) == 0 {
		return nil
	}
	if err := a.checkSkippedPolicies(ctx, sides, false); err != nil {
		return err
	}
	return a.checkSkippedPolicies(ctx, sides, true)
}

// cutOffInBoth returns the dependencies that NetworkPolicies deny a proxy in both meshes.
func cutOffInBoth(base, head *dataplane.Network) (blocks []*dataplane.Block) {
	for _, pod := range base.Pods() {
		if block := base.BlockedDependency(pod); block != nil && pod.HasProxy() {
			if after := head.Pod(pod.Source()); after != nil && head.BlockedDependency(after) != nil {
				blocks = append(blocks, block)
			}
		}
	}
	return blocks
}

func (a *Analysis) enforcesPolicies(namespace string, _ bool) bool {
	return !slices.Contains(a.incompletePolicies, namespace)
}

func (a *Analysis) markIncomplete(block *dataplane.Block) {
	namespace := block.Policies[0].Namespace
	if slices.Contains(a.incompletePolicies, namespace) {
		return
	}
	message := effect.Problem("some NetworkPolicies of namespace %s are probably missing from the input", namespace).
		Explain("Even without the change, the policies in the input block %s from reaching %s. "+
			"mesh-audit assumes that the missing policies allow the traffic that already appears to be blocked", block.From, block.To)
	gap := message.Describe(result.Gap{Kind: result.Unmodelled, Code: "network-policies-missing", Object: block.Policies[0], Beside: true})
	isPolicy := func(in result.Input) bool { return in.Ref().Kind == "NetworkPolicy" && in.Ref().Namespace == namespace }
	if slices.ContainsFunc(a.diff().Inputs, isPolicy) {
		gap = message.Next("Add the other policies " + effect.ToInput + ", or use --on with a cluster snapshot.").Describe(gap)
		gap.Blocks = result.BlocksRequests
		var versions []string
		for _, in := range a.diff().Inputs {
			if isPolicy(in) {
				versions = append(versions, in.Ref().Name, in.Digest)
			}
		}
		gap = effect.Bind(gap, versions)
	}
	a.incompletePolicies, a.diff().Gaps = append(a.incompletePolicies, namespace), append(a.diff().Gaps, gap)
}

// checkSkippedPolicies adds a blocking gap if the skipped policies deny a request that they allowed, for example because a
// label changed. A missing policy may still allow it. Each direction is checked alone, so that the other cannot hide it.
func (a *Analysis) checkSkippedPolicies(ctx context.Context, sides [2]Side, egress bool) error {
	trial := *a
	for i, side := range sides {
		trial.networks[i] = dataplane.FromAudit(side.Mesh, side.Audit)
		trial.networks[i].ShareCaches(a.networks[reach.Base])
		trial.networks[i].IgnoreStartup()
		trial.networks[i].FilterNetworkPolicies(func(namespace string, isEgress bool) bool {
			return isEgress == egress && !a.enforcesPolicies(namespace, isEgress)
		})
	}
	base, head := trial.networks[reach.Base], trial.networks[reach.Head]
	for _, pod := range head.Pods() {
		if before := base.Pod(pod.Source()); before == nil || base.BlockedDependency(before) != nil {
			head.AssumeDependencies(pod)
		}
	}
	for _, pod := range base.Pods() {
		base.AssumeDependencies(pod)
	}
	findings, _, err := trial.compare(ctx, head, withoutCauses, "checking NetworkPolicies", reach.Options{})
	reasons := []dataplane.Reason{
		dataplane.BlockedByNetworkPolicy, dataplane.NetworkPolicyUnknown, dataplane.IstiodBlocked, dataplane.DNSBlocked,
	}
	for _, f := range findings {
		if (f.Fate == broken || f.Fate == uncertain) && slices.Contains(reasons, f.After.Reason) {
			a.diff().Gaps = append(a.diff().Gaps, effect.Unknown("network-policy-denies", result.Ref{},
				effect.Problem("the NetworkPolicies in the input no longer allow requests from pod %s/%s to %s:%d.",
					f.From.Namespace, effect.Wording(f.From.Name), f.Call.Host, f.Call.Port).
					Explain("The requests will fail unless a NetworkPolicy outside the input allows them.").
					Next("Allow the requests in a NetworkPolicy, or add the other policies "+effect.ToInput+", or use --on.")))
			break
		}
	}
	return err
}
