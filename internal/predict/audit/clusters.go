package audit

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// LocalCluster returns the Istio cluster ID of a snapshot's own cluster.
func LocalCluster(snap *snapshot.Snapshot) string { return mesh.LocalCluster(snap) }

// undiscoveredPods counts the pods that an istiod watches in any cluster, but that its discoverySelectors exclude.
func undiscoveredPods(m *mesh.Mesh, view *mesh.View) (n int) {
	if len(view.Config.GetDiscoverySelectors()) == 0 || view.Flags.WatchNamespace != "" {
		return 0
	}
	for _, c := range m.Clusters {
		registry := view.In(c.Name)
		for i := range c.Snapshot.Pods {
			if pod := &c.Snapshot.Pods[i]; !pod.Idle && !registry.Selected(pod.Namespace) {
				n++
			}
		}
	}
	return n
}

// undiscoveredNamespaces returns the sorted names of the namespaces that an istiod ignores.
func undiscoveredNamespaces(view *mesh.View) (names []string) {
	for name := range view.Namespaces {
		if !view.Selected(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
