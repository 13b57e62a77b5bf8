package placeholder

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// ForUnreadNamespaces supports comparisons that read only one namespace of a cluster. It returns placeholders for the
// backends in other namespaces, to overlay on both revisions, and a gap for each of those backends that only head routes to.
func ForUnreadNamespaces(base, head *snapshot.Snapshot) (*load.Result, []result.Gap) {
	x := newIndex(Input{Files: &load.Result{}})
	x.indexOtherNamespaces(base)
	known := slices.Clone(x.references)
	x.indexOtherNamespaces(head)
	var gaps []result.Gap
	for _, r := range x.references[len(known):] {
		isSame := func(k reference) bool { return k.service == r.service && k.port == r.port && k.use != mirrorUse }
		if r.use != mirrorUse && !slices.ContainsFunc(known, isSame) {
			known = append(known, r)
			gaps = append(gaps, effect.Unknown("unread-namespace", r.from,
				effect.Problem("the new route destination %s/%s cannot be checked, because only namespace %s was read.",
					r.service.Namespace, r.service.Name, head.Partial).
					Next("Read the whole cluster, or use --on with a snapshot of it.")))
		}
	}
	x.control = controlPlaneOf(&snapshot.Snapshot{Istiods: base.Istiods, ConfigMaps: base.ConfigMaps}, base.Overrides)
	x.add(exportsForOverlay(x).apply(x.backendsFor(x.unknownBackends())))
	return x.files, gaps
}

func (x *index) indexOtherNamespaces(s *snapshot.Snapshot) {
	for r := range resourcesIn(s) {
		x.indexSpec(r)
	}
	x.references = slices.DeleteFunc(x.references, func(r reference) bool {
		return r.service.Namespace == s.Partial || snapshot.Find(s.Services, r.service) != nil
	})
}
