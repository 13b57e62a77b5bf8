package coverage

import (
	"cmp"
	"maps"
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

const poolPolicyCode result.GapCode = "pool-policy"

// checkUnmodeledPools reports what the change removes or restricts behind a route to an InferencePool without a generated Service.
// No request to such a pool is compared.
func (c *Comparison) checkUnmodeledPools() {
	if len(c.Head.Callouts()) == 0 {
		return
	}
	checked := map[*dataplane.Pool]bool{}
	for before, gateway := range c.workloadProxies {
		for _, pool := range c.Head.Callouts().Pools(gateway.Proxy()) {
			if pool.PickerHost != "" || checked[pool] {
				continue
			}
			checked[pool] = true
			if written := snapshot.Find(c.Head.Mesh.Snapshot.Unmodelled, keyOf(pool.Ref)); written != nil {
				c.checkPoolPods(written)
				c.checkPoolPolicies(written, before, gateway)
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

// checkPoolPolicies reports the policies that start, stop or change at the pods of a pool that the base has too.
// A gateway adapts to a PeerAuthentication through automatic mTLS.
func (c *Comparison) checkPoolPolicies(pool *snapshot.Unmodelled, oldGateway, gateway *dataplane.Pod) {
	oldPool := snapshot.Find(c.Base.Mesh.Snapshot.Unmodelled, pool.Key())
	if oldPool == nil {
		return
	}
	oldPods, pods := podsOfPool(c.Base, oldPool), podsOfPool(c.Head, pool)
	if len(oldPods) == 0 || len(pods) == 0 {
		return
	}
	name := pool.Namespace + "/" + pool.Name
	for _, policy := range differingPolicies(podPolicies(c.Base, oldPods), podPolicies(c.Head, pods)) {
		if policy.Kind != "PeerAuthentication" {
			c.gaps.Block(poolPolicyCode, policy,
				effect.Problem("the rules that this resource sets for the pods of InferencePool %s change.", name).
					Explain("Requests to an alpha InferencePool are not modeled.").
					Next("Test requests to that pool."))
		}
	}
	port := inferencepool.AlphaPortOf(pool.Spec)
	isBlocked := func(pod *dataplane.Pod) bool { return !c.Head.AllowsConnection(gateway, pod, port) }
	if port != 0 && slices.ContainsFunc(pods, isBlocked) && c.Base.AllowsConnection(oldGateway, oldPods[0], port) {
		c.gaps.Block("pool-network-policy", pool.Ref(),
			effect.Problem("NetworkPolicies might block gateway %s at the pods of InferencePool %s.", workloadName(gateway), name).
				Explain("Requests to an alpha InferencePool are not modeled.").
				Next("Allow the gateway to reach the pool's target port."))
	}
}

func podsOfPool(n *dataplane.Network, pool *snapshot.Unmodelled) []*dataplane.Pod {
	selector := inferencepool.SelectorOf(pool.Spec)
	return slices.DeleteFunc(slices.Clone(n.Pods()), func(pod *dataplane.Pod) bool {
		return pod.Namespace != pool.Namespace || len(selector) == 0 || !snapshot.Selects(selector, pod.Labels)
	})
}

// podPolicies is like machinePolicies. Policies select pods and machines alike.
func podPolicies(n *dataplane.Network, pods []*dataplane.Pod) map[snapshot.Key]appliedPolicy {
	policies := map[snapshot.Key]appliedPolicy{}
	for _, pod := range pods {
		if pod.InMesh() {
			entry := &networking.WorkloadEntry{Labels: pod.Labels, ServiceAccount: cmp.Or(pod.ServiceAccount, "default")}
			maps.Copy(policies, machinePolicies(n.Mesh, &dataplane.VirtualMachine{Meta: snapshot.Meta{Namespace: pod.Namespace}, Spec: entry}))
		}
	}
	return policies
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
