// Package patchcontext decides which kinds of proxy the context of an EnvoyFilter patch selects.
package patchcontext

import (
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// Selects reports whether istiod can apply a patch with a context to a kind of proxy.
// Some versions also apply the contexts of sidecars to waypoints.
func Selects(context networking.EnvoyFilter_PatchContext, kind mesh.ProxyKind) bool {
	switch context {
	case networking.EnvoyFilter_GATEWAY:
		return kind == mesh.RouterProxy
	case networking.EnvoyFilter_WAYPOINT:
		return kind == mesh.WaypointProxy
	case networking.EnvoyFilter_SIDECAR_INBOUND, networking.EnvoyFilter_SIDECAR_OUTBOUND:
		return kind != mesh.RouterProxy
	case networking.EnvoyFilter_ANY:
	}
	return true
}
