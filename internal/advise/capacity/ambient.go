package capacity

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// ambientAssumption describes the load that the model was not measured with. It is empty without ambient mode.
func ambientAssumption(a *result.Audit, revision string) string {
	subscribed := map[string]bool{}
	for i := range a.Groups {
		subscribed[a.Groups[i].ID] = a.Groups[i].Counts.WDS > 0
	}
	kinds := map[string]int{}
	for i := range a.Proxies {
		if p := &a.Proxies[i]; !p.Idle && p.Revision == revision && subscribed[p.Group] {
			kinds[p.Kind]++
		}
	}
	if len(kinds) == 0 {
		return ""
	}
	return fmt.Sprintf("ambient mode configuration uses as much istiod memory per byte as sidecar configuration does. This assumption "+
		"applies to ambient proxies (%s, %s) and to workload data (WDS), because the memory model was measured without ambient mode. To "+
		"compare the estimate with your istiod pods, use --prometheus",
		counted(kinds[result.Ztunnel], "ztunnel"), counted(kinds[result.Waypoint], "waypoint"))
}
