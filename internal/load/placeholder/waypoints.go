package placeholder

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// WaypointGaps reports the waypoints that select an unknown revision in head. Only the selected istiod deploys a Gateway.
// A revision that base uses without installing it is assumed to exist, because revision tags are often created with istioctl.
func WaypointGaps(base, head *snapshot.Snapshot) (gaps []result.Gap) {
	const revisionLabel = "istio.io/rev"
	if len(head.Istiods) == 0 {
		return nil
	}
	installed, known := injectors(base), injectors(head)
	assume := func(revision string) { known[revision] = known[revision] || !installed[revision] }
	assume("")
	assume("default")
	for i := range base.Namespaces {
		assume(base.Namespaces[i].Labels[revisionLabel])
	}
	for i := range base.Routing {
		assume(base.Routing[i].Labels[revisionLabel])
	}
	for i := range head.Routing {
		if gateway := &head.Routing[i]; gateway.IsWaypoint() && !known[gateway.Labels[revisionLabel]] {
			gaps = append(gaps, effect.Unknown("waypoint-revision", gateway.Ref(),
				unservedRevision(head, gateway.Labels[revisionLabel]).
					Explain("Unless that revision is installed separately, this waypoint will not be deployed.")))
		}
	}
	return gaps
}
