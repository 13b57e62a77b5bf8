package migrate

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// migrateAmbient fills in the waypoint addresses that formats before 9 did not store, and reports what else they lack.
func migrateAmbient(s *snapshot.Snapshot) {
	if !s.UsesAmbient() {
		return
	}
	for i := range s.Routing {
		gateway := &s.Routing[i]
		name := cmp.Or(gateway.Annotations["gateway.istio.io/name-override"], gateway.Name)
		if gateway.IsWaypoint() && snapshot.Find(s.Services, snapshot.Key{Kind: "Service", Namespace: gateway.Namespace, Name: name}) != nil {
			gateway.Address = name + "." + gateway.Namespace + ".svc." + s.ClusterDomain()
		}
	}
	gap := result.Gap{
		Kind: result.Assumed, All: true, Counted: true,
		Text: "this snapshot is from an earlier mesh-audit release, which did not save waypoint addresses or ambient mode settings. " +
			"Default settings are assumed, and each waypoint that has a Service is assumed to be ready. Take a new snapshot",
	}
	if slices.ContainsFunc(s.Pods, func(p snapshot.Pod) bool { return p.Assumed }) {
		gap = effect.Problem("this snapshot was created from manifests by an earlier mesh-audit release, so it lacks waypoint, " +
			"ztunnel and ambient mode pods").
			Next("Take a new snapshot").
			Describe(result.Gap{Kind: result.Unmodelled, All: true, Blocks: result.BlocksAll, Code: "snapshot-without-ambient"})
	}
	s.Gaps = append(s.Gaps, gap)
}
