package coverage

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkUnmodeledPools reports what the change removes behind a route to an InferencePool without a generated Service.
// No request to such a pool is compared.
func (c *Comparison) checkUnmodeledPools() {
	if len(c.Head.Callouts()) == 0 {
		return
	}
	checked := map[*dataplane.Pool]bool{}
	for _, gateway := range c.workloadProxies {
		for _, pool := range c.Head.Callouts().Pools(gateway.Proxy()) {
			if pool.PickerHost != "" || checked[pool] {
				continue
			}
			checked[pool] = true
			if written := snapshot.Find(c.Head.Mesh.Snapshot.Unmodelled, keyOf(pool.Ref)); written != nil {
				c.checkPoolPods(written)
			} else {
				c.checkPoolOperator(pool)
			}
		}
	}
}

func (c *Comparison) checkPoolPods(pool *snapshot.Unmodelled) {
	selector := inferencepool.SelectorOf(pool.Spec)
	isSelected := func(pod snapshot.Pod) bool {
		return pod.Namespace == pool.Namespace && snapshot.Selects(selector, pod.Labels)
	}
	hasPods := func(n *dataplane.Network) bool { return slices.ContainsFunc(n.Mesh.Snapshot.Pods, isSelected) }
	if len(selector) > 0 && hasPods(c.Base) && !hasPods(c.Head) {
		c.gaps.Block("pool-without-pods", pool.Ref(),
			effect.Problem("the change removes the last pod that InferencePool %s/%s selects.", pool.Namespace, pool.Name).
				Explain("A route still refers to the pool, but its requests are not modeled.").
				Next("Keep the pods, or remove the route."))
	}
}

// checkPoolOperator is like checkOperatorHosts, for a pool that the input lacks.
func (c *Comparison) checkPoolOperator(pool *dataplane.Pool) {
	base, head := c.Base.Mesh.Snapshot, c.Head.Mesh.Snapshot
	mayCreate := func(resource snapshot.Key) bool { return inventory.NamedAfter(keyOf(pool.Ref), resource) }
	earlier := customResourcesOf(base)
	i := slices.IndexFunc(earlier, mayCreate)
	if i < 0 || slices.ContainsFunc(customResourcesOf(head), mayCreate) || !inventory.ShowSameManifests(base, head) {
		return
	}
	c.gaps.Add(effect.Bind(effect.Unknown("operator-pool", pool.Route,
		effect.Problem("the change removes or renames %s %s/%s, whose operator might create InferencePool %s.",
			earlier[i].Kind, earlier[i].Namespace, earlier[i].Name, pool.Ref.Name).
			Explain("This route still refers to that pool.").
			Next("Update the reference, or check that the pool still exists after the change."))))
}
