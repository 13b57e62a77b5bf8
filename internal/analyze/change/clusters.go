package change

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// partlyInAllClusters is overlay.Take for each cluster. The changed objects are grouped by cluster.
func partlyInAllClusters(base, head *snapshot.Snapshot, changed map[string]map[snapshot.Key]bool) *snapshot.Snapshot {
	out := base.WithCluster("", overlay.Take(base, head, changed[""]))
	for name, objects := range changed {
		if name != "" {
			cluster := overlay.Take(base.In(name), head.In(name), objects)
			cluster.MarkRemote(name) // for the EndpointSlices that were synthesized again
			out = out.WithCluster(name, cluster)
		}
	}
	return out
}

type podName struct{ namespace, name string }

// remoteName returns the cluster of a diff's proxies as objects and pods name it.
func remoteName(d *result.Diff, cluster string) string {
	return d.Base.Mesh.RemoteName(d.Head.Mesh.RemoteName(cluster))
}

// movesOutsideInput reports whether a request gets a new destination that only a cluster outside the input can serve,
// or whose host has a variable or another cluster domain.
// Nothing shows that such a destination exists, even if the outcome was also unknown before.
func movesOutsideInput(before, after *reach.Summary) bool {
	return slices.ContainsFunc(after.Paths, func(p dataplane.Path) bool {
		host := p.Backend().Host
		isUnresolved := p.Outcome.Reason == dataplane.ServiceNotInInput && (snapshot.HasVariable(host) || strings.Contains(host, ".svc."))
		return (p.Outcome.Reason == dataplane.EndpointsNotInInput || isUnresolved) &&
			!slices.ContainsFunc(before.Backends, func(b reach.BackendShare) bool { return b.Backend == p.Backend() })
	})
}
