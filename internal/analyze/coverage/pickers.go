package coverage

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// checkUnknownPickers reports a gateway that might lose the endpoint picker of an InferencePool, if the input does not name the picker.
// A picker is always a Service in its pool's namespace.
func (c *Comparison) checkUnknownPickers() {
	if len(c.Head.Callouts()) == 0 {
		return
	}
	for before, after := range c.workloadProxies {
		for _, pool := range c.Head.Callouts().Pools(after.Proxy()) {
			mayExist := c.Head.Inventory().Object(keyOf(pool.Ref)).Presence != inventory.Absent
			if pool.Picker == nil && mayExist && c.losesClusterOf(pool.Ref.Namespace, before.Proxy(), after.Proxy()) {
				c.gaps.Block("unknown-endpoint-picker", pool.Route,
					effect.Problem("gateway %s loses a cluster of namespace %s, which might be the endpoint picker of InferencePool %s.",
						workloadName(after), pool.Ref.Namespace, pool.Ref.Name).
						Explain("The input does not name the picker. Without its cluster, requests to the pool fail.").
						Next("To check this, add the InferencePool "+effect.ToInput+", or use --on with a cluster snapshot."))
			}
		}
	}
}

// losesClusterOf reports whether a gateway loses the cluster of a Service in a namespace.
// The cluster filter also removes the Services that the input lacks.
func (c *Comparison) losesClusterOf(namespace string, before, after *mesh.Proxy) bool {
	startsFiltering := after.View.Flags.FilterGatewayClusterConfig && !before.View.Flags.FilterGatewayClusterConfig
	return startsFiltering || slices.ContainsFunc(before.View.Services, func(svc *mesh.Service) bool {
		mayBePicker := svc.Kubernetes && svc.Namespace == namespace && inferencepool.PoolOf(svc.Labels) == ""
		return mayBePicker && slices.ContainsFunc(svc.Ports, func(port mesh.Port) bool {
			return c.Base.HasPortCluster(before, svc.Host, port.Number) && !c.Head.HasPortCluster(after, svc.Host, port.Number)
		})
	})
}

// checkDisabledBackends reports a backend that is not modeled, and that the change makes invalid, for example with a flag of istiod.
// The trace cannot show that its requests worked before.
func (c *Comparison) checkDisabledBackends() {
	for i := range c.Base.Mesh.Gaps {
		gap := &c.Base.Mesh.Gaps[i]
		if gap.Code != "unmodeled-backend" || slices.ContainsFunc(c.edits, func(in result.Input) bool { return in.Base == gap.Object }) {
			continue
		}
		fails := func(idle result.Idle) bool {
			return keyOf(idle.Object) == keyOf(gap.Object) && idle.Field == gap.Field && idle.Fails != ""
		}
		j := slices.IndexFunc(c.Head.Mesh.Idle, fails)
		if j < 0 {
			continue
		}
		idle := &c.Head.Mesh.Idle[j]
		wasMissing := !idle.Missing.IsZero() && slices.ContainsFunc(c.Base.Mesh.Idle, func(old result.Idle) bool {
			return fails(old) && old.Missing == idle.Missing
		})
		if !wasMissing {
			c.gaps.Block("disabled-backend", idle.Object,
				effect.Problem("%s becomes invalid, and it might receive requests today.", idle.Field).
					Explain("After the change, %s.", effect.Wording(idle.Text)).
					Next("Check that no client uses this backend."))
		}
	}
}
