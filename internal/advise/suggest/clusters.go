package suggest

import (
	"errors"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// viewsIn returns the home cluster's control planes in a variant of the mesh.
func (b *baseline) viewsIn(m *mesh.Mesh) []*mesh.View {
	return m.ViewsOf(m.Clusters[slices.Index(b.mesh.Clusters, b.home)])
}

// config returns the cluster that has the Istio resources.
func (b *baseline) config() *snapshot.Snapshot { return b.snap.In(b.home.RemoteName()) }

// checkClusters reports the clusters that the proposals do not cover.
func (r *invocation) checkClusters(clusters []*mesh.Cluster) error {
	if clusters[0].IgnoresConfig() {
		return errors.New("this cluster has no istiod, so its Sidecar resources have no effect. " +
			"Run suggest on a primary cluster, and add this cluster with --remote")
	}
	for _, c := range clusters[1:] {
		if c.Primary {
			r.remarkf("Cluster %s has its own istiod, so these proposals do not affect its proxies. "+
				"Run suggest again on that cluster, and add the other clusters with --remote.", c.Name)
		}
	}
	return nil
}

// workloadsOfOtherPrimaries returns, as namespace/name, the workloads whose proxies another cluster's istiod serves.
func (b *baseline) workloadsOfOtherPrimaries() map[string]bool {
	m, names := b.mesh, map[string]bool{}
	for _, view := range m.Views {
		for i := 0; view.Home != b.home && i < len(view.Proxies); i++ {
			_, name := mesh.OwnerOf(view.Proxies[i].Pod)
			names[view.Proxies[i].Namespace+"/"+name] = true
		}
	}
	return names
}
