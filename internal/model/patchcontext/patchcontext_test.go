package patchcontext

import (
	"slices"
	"testing"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// The expected contexts are those of EnvoyFilter.PatchContext in Istio's API reference.
func TestSelects(t *testing.T) {
	for kind, want := range map[mesh.ProxyKind][]string{
		mesh.SidecarProxy: {"ANY", "SIDECAR_INBOUND", "SIDECAR_OUTBOUND"},
		mesh.RouterProxy:  {"ANY", "GATEWAY"},
	} {
		for name, context := range networking.EnvoyFilter_PatchContext_value {
			if got := Selects(networking.EnvoyFilter_PatchContext(context), kind); got != slices.Contains(want, name) {
				t.Errorf("context %s, proxy kind %v: got %t", name, kind, got)
			}
		}
	}
	if !Selects(networking.EnvoyFilter_WAYPOINT, mesh.WaypointProxy) || Selects(networking.EnvoyFilter_GATEWAY, mesh.WaypointProxy) {
		t.Error("a waypoint must have the context WAYPOINT, and not GATEWAY")
	}
}
