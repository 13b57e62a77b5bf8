package coverage

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkOperatorHosts reports a workload that still names a Service whose custom resource the change removes.
// That Service is not in the input, so no request to it is compared.
func (c *Comparison) checkOperatorHosts() {
	base, head := c.Base.Mesh.Snapshot, c.Head.Mesh.Snapshot
	kept := customResourcesOf(head)
	removed := effect.Unmatched(customResourcesOf(base), kept, func(key snapshot.Key) snapshot.Key { return key })
	if len(removed) == 0 || !inventory.ShowSameManifests(base, head) {
		return
	}
	for _, r := range dependency.New(c.Head.Mesh, nil).Named() {
		mayCreate := func(resource snapshot.Key) bool { return inventory.NamedAfter(r.Service(), resource) }
		i := slices.IndexFunc(removed, mayCreate)
		if r.Undefined && i >= 0 && !slices.ContainsFunc(kept, mayCreate) && c.selectsClient(r) {
			c.gaps.Add(effect.Bind(effect.Unknown("operator-host", r.Source,
				effect.Problem("the change removes or renames %s %s/%s, whose operator might create Service %s.",
					removed[i].Kind, removed[i].Namespace, removed[i].Name, r.Service().Name).
					Explain("%s still names that Service.", r.Client).
					Next("Update the host in that workload, or check that the Service still exists after the change."))))
		}
	}
}

func customResourcesOf(s *snapshot.Snapshot) (keys []snapshot.Key) {
	for i := range s.AppConfigs {
		if key := s.AppConfigs[i].Key(); key.Kind != "ConfigMap" {
			keys = append(keys, key)
		}
	}
	return keys
}

// checkNamedPods reports a variable or option that names only pods which scaling a StatefulSet down removes.
// This is no definite failure, because an autoscaler or operator can override the number of replicas.
func (c *Comparison) checkNamedPods() {
	shrinks := func(w snapshot.Workload) bool {
		if w.Kind != "StatefulSet" || w.Replicas == 0 { // the comparison of requests covers a Service without pods
			return false
		}
		old := snapshot.Find(c.Base.Mesh.Snapshot.Workloads, w.Key())
		return old != nil && old.Replicas > w.Replicas
	}
	if !slices.ContainsFunc(c.Head.Mesh.Snapshot.Workloads, shrinks) {
		return
	}
	named := dependency.New(c.Head.Mesh, nil).Named()
	for _, r := range named {
		isAlternative := func(other dependency.Record) bool {
			return r.HasAlternative(other) && resolves(c.Head, other)
		}
		if r.Pod() != "" && resolves(c.Base, r) && !slices.ContainsFunc(named, isAlternative) && c.selectsClient(r) {
			c.gaps.Add(effect.Bind(effect.Unknown("named-pod-removed", r.Source,
				effect.Problem("%s names %s, but the change removes that pod.", r.Client, r.Name).
					Next("Update the address, or keep the replica."))))
		}
	}
}

func resolves(n *dataplane.Network, r dependency.Record) bool {
	client := clientOf(n, r)
	return client != nil && n.Resolve(client, r.Name, r.Port).Failure == ""
}

func clientOf(n *dataplane.Network, r dependency.Record) *dataplane.Pod {
	return n.Pod(dataplane.Source{Cluster: r.Source.Cluster, Namespace: r.Client.Namespace, Workload: r.Client.Name})
}

func (c *Comparison) selectsClient(r dependency.Record) bool {
	client := clientOf(c.Head, r)
	return client != nil && c.Selects(client)
}
