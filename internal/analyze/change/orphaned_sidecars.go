package change

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// orphanedSidecars warns of each Sidecar that stays in a namespace whose last workload is removed.
func orphanedSidecars(base, head *mesh.Mesh) (warnings []result.Warning) {
	if len(head.Snapshot.Sidecars) == 0 {
		return nil
	}
	before := namespacesWithWorkloads(base.Snapshot)
	after := namespacesWithWorkloads(head.Snapshot)
	for i := range head.Snapshot.Sidecars {
		s := &head.Snapshot.Sidecars[i]
		isMeshWide := slices.ContainsFunc(head.Views, func(view *mesh.View) bool { return view.RootNamespace == s.Namespace })
		if before[s.Namespace] && !after[s.Namespace] && !isMeshWide {
			warnings = append(warnings, result.Warning{Source: s.Source, Text: fmt.Sprintf(
				"Sidecar %s/%s stays, although its namespace loses its last workload. "+
					"Remove it and any log setting beside it, because they cannot be applied after the namespace is deleted.", s.Namespace, s.Name)})
		}
	}
	return warnings
}

// namespacesWithWorkloads includes those of unrendered releases.
func namespacesWithWorkloads(snap *snapshot.Snapshot) map[string]bool {
	found := map[string]bool{}
	for _, cluster := range snap.Clusters() {
		for i := range cluster.Pods {
			if pod := &cluster.Pods[i]; !pod.Placeholder() {
				found[pod.Namespace] = true
			}
		}
		for i := range cluster.Workloads {
			if w := &cluster.Workloads[i]; !w.Placeholder() {
				found[w.Namespace] = true
			}
		}
		for i := range cluster.WorkloadEntries {
			if entry := &cluster.WorkloadEntries[i]; !entry.Placeholder() {
				found[entry.Namespace] = true
			}
		}
		for key := range cluster.Elsewhere {
			if key.Kind == release.UnrenderedSource {
				found[key.Namespace] = true
			}
		}
	}
	return found
}
