package plugin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// localCluster returns the ID of a mesh's local cluster, or "" if it has only one cluster.
func localCluster(snap *snapshot.Snapshot) string {
	if snap == nil || len(snap.Remotes) == 0 {
		return ""
	}
	return audit.LocalCluster(snap)
}

// preferCluster chooses the cluster for a name without @CLUSTER: the local cluster, or otherwise the only one with a match.
func (s *selection) preferCluster(found []result.Proxy, snapshots []*snapshot.Snapshot) ([]result.Proxy, error) {
	clusters := map[string]bool{}
	for i := range found {
		clusters[found[i].Cluster] = true
	}
	if len(clusters) < 2 || s.Cluster != "" || len(snapshots) == 0 {
		return found, nil
	}
	local := audit.LocalCluster(snapshots[0])
	if !clusters[local] && !clusters[""] {
		names := slices.Sorted(maps.Keys(clusters))
		return nil, usageError("%s runs in several remote clusters (%s). Select one, for example %s@%s",
			s.asked, strings.Join(names, ", "), s.asked, names[0])
	}
	if local != audit.LocalCluster(snapshots[len(snapshots)-1]) { // a diff changes the ID, so no single ID selects both sides
		return found, nil
	}
	s.Cluster = local
	return slices.DeleteFunc(found, func(p result.Proxy) bool { return cmp.Or(p.Cluster, local) != local }), nil
}

// checkCluster returns an error if the name's @CLUSTER is not part of the mesh.
func (s *selection) checkCluster(snap *snapshot.Snapshot) error {
	names := []string{audit.LocalCluster(snap)}
	for _, remote := range snap.Remotes {
		names = append(names, remote.Name)
	}
	for _, gap := range snap.Gaps {
		if gap.Object.Kind == snapshot.ClusterKind && (s.Cluster == "" || s.Cluster == gap.Object.Name) {
			return unreadError(fmt.Errorf("no proxy matches %s, and the input is incomplete. Cluster %s: %s", s.asked, gap.Object.Name, gap.Text))
		}
	}
	if s.Cluster != "" && !slices.Contains(names, s.Cluster) {
		return usageError("%s: the mesh has no cluster %s. Available clusters: %s. To add a cluster, use --remote",
			s.asked, s.Cluster, strings.Join(names, ", "))
	}
	return nil
}

// matches reports whether the selection, apart from its labels, includes a proxy.
func (s *selection) matches(p *result.Proxy) bool {
	return s.Has(p.Namespace, p.Name, p.Workload) && (s.Cluster == "" || p.Cluster == "" || s.Cluster == p.Cluster)
}

// nameLocalCluster completes the object references of a report. It skips the many xDS resources unless they are printed.
func nameLocalCluster(a *result.Audit, resources bool) {
	parts := []any{a}
	if !resources {
		parts = []any{&a.Mesh, &a.Gaps, &a.Diagnostics, &a.Services, &a.Reasons, &a.Idle, a.Costs}
		for i := range a.Scopes {
			parts = append(parts, &a.Scopes[i].By)
		}
	}
	result.RenameCluster("", a.Mesh.LocalCluster(), parts...)
}
