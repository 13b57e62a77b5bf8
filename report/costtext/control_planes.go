package costtext

import (
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
)

// ControlPlanes states the istiod settings that affect sizes most, such as "1.31.0, gateway cluster filter off".
// It names the revisions only if their filters differ.
func ControlPlanes(m *result.MeshInfo) string {
	var states []string
	for i := range m.ControlPlanes {
		states = lists.AppendNew(states, gatewayFilterState(&m.ControlPlanes[i]))
	}
	var parts []string
	for _, state := range states {
		var versions, revisions []string
		for i := range m.ControlPlanes {
			if plane := &m.ControlPlanes[i]; gatewayFilterState(plane) == state {
				versions = lists.AppendNew(versions, markAssumed(plane.Version, plane.VersionAssumed))
				revisions = lists.AppendNew(revisions, result.InCluster(plane.Revision, plane.Cluster))
			}
		}
		text := strings.Join(versions, " and ")
		if len(states) > 1 {
			text += " (" + strings.Join(revisions, ", ") + ")"
		}
		parts = append(parts, text+", gateway cluster filter "+state)
	}
	return strings.Join(parts, "; ")
}

// gatewayFilterState marks the default as assumed if the input has no istiod whose environment could override it.
func gatewayFilterState(plane *result.ControlPlane) string {
	isOn, _ := strconv.ParseBool(plane.Flags["PILOT_FILTER_GATEWAY_CLUSTER_CONFIG"])
	if isOn {
		return "on"
	}
	return markAssumed("off", plane.Ref.IsZero())
}

func markAssumed(text string, isAssumed bool) string {
	if isAssumed {
		return text + " (assumed)"
	}
	return text
}
