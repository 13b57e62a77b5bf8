package suggest

import (
	"errors"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// localViews returns the control planes that read Sidecars from the local cluster, where the proposals are applied.
func localViews(m *mesh.Mesh) []*mesh.View { return m.ViewsOf(m.Clusters[0]) }

// checkClusters reports the clusters that the proposals do not cover.
func (p *planner) checkClusters() error {
	clusters := p.current.Mesh().Clusters
	if clusters[0].IgnoresConfig() {
		return errors.New("this cluster has no istiod, so its Sidecar resources have no effect. " +
			"Run suggest on a primary cluster, and add this cluster with --remote")
	}
	for _, c := range clusters[1:] {
		if c.Primary {
			p.warnf("Cluster %s has its own istiod, so these proposals do not affect its proxies. "+
				"Run suggest again on that cluster, and add the other clusters with --remote.", c.Name)
		}
	}
	return nil
}

// workloadsOfOtherPrimaries returns, as namespace/name, the workloads whose proxies another cluster's istiod serves.
func (p *planner) workloadsOfOtherPrimaries() map[string]bool {
	m, names := p.current.Mesh(), map[string]bool{}
	for _, view := range m.Views {
		for i := 0; view.Home != m.Clusters[0] && i < len(view.Proxies); i++ {
			_, name := mesh.OwnerOf(view.Proxies[i].Pod)
			names[view.Proxies[i].Namespace+"/"+name] = true
		}
	}
	return names
}

// servedWorkloads returns the workloads of the local cluster and of the remote clusters without an istiod.
func (p *planner) servedWorkloads() (workloads []*snapshot.Workload, pods []*snapshot.Pod) {
	for i, c := range p.current.Mesh().Clusters {
		if i > 0 && c.Primary {
			continue
		}
		for j := range c.Snapshot.Workloads {
			workloads = append(workloads, &c.Snapshot.Workloads[j])
		}
		for j := range c.Snapshot.Pods {
			pods = append(pods, &c.Snapshot.Pods[j])
		}
	}
	return workloads, pods
}
