package injector

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// ResolveGaps returns the gaps of an analysis that models pod start-up. The configuration of a proxy with an invalid
// ProxyConfig cannot be predicted, but if the injector rejects its pod, the outcome is known. Such a gap blocks no check.
func ResolveGaps(gaps []result.Gap, meshes ...*mesh.Mesh) []result.Gap {
	gaps = slices.Clone(gaps)
	for i := range gaps {
		g := &gaps[i]
		if g.Kind != result.Unread || g.Object.Kind != "Pod" || len(g.Proxies) == 0 {
			continue
		}
		if !slices.ContainsFunc(g.Proxies, func(name string) bool { return !isRejected(name, meshes) }) {
			g.Kind = result.Assumed
		}
	}
	return gaps
}

// isRejected reports whether the injector rejects a pod, given as namespace/name, in one of the meshes.
func isRejected(pod string, meshes []*mesh.Mesh) bool {
	namespace, name, _ := strings.Cut(pod, "/")
	return slices.ContainsFunc(meshes, func(m *mesh.Mesh) bool {
		p := m.FindPod(namespace, name)
		return p != nil && Injected(p) && Check(p.View, p.Pod.Annotations) != nil
	})
}
