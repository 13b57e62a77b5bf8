package route

import (
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
)

type reusedKey struct {
	earlier *result.Resource
	because result.ReasonID
}

// Reuse is like Sidecar, but copies the result from the sorted route configurations that the proxy had in a mesh
// with the same services and routing. It returns nil if the route configuration has to be built.
func (b *Builder) Reuse(s *scope.Scope, p *mesh.Proxy, name string, earlier []*result.Resource) *result.Resource {
	i, found := slices.BinarySearchFunc(earlier, name, func(r *result.Resource, name string) int { return strings.Compare(r.Name, name) })
	r, valid := parseRouteName(name)
	// The reasons for delegates and patches, and the gaps of patches, are recorded only while building.
	if !found || !valid || len(earlier[i].Because) != 1 ||
		b.patcher.ChangesRoute(b.patcher.For(p), networking.EnvoyFilter_SIDECAR_OUTBOUND, name) {
		return nil
	}
	key := reusedKey{earlier[i], b.Rec.Included(egressReason(s, s.EgressFor(r.port, name)))}
	if b.routes.reused[key] == nil { // scopes that shared the original share the copy
		out := *earlier[i]
		out.Because = []result.ReasonID{key.because}
		b.routes.reused[key] = &out
	}
	return b.routes.reused[key]
}
