package placeholder

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
)

// operatorGaps reports the assumed backends that are named after a custom resource that the change removes or renames.
// Operators usually name their Services that way, so the assumption that the Service exists no longer holds.
func (x *index) operatorGaps(before *index, kept []*backend) (gaps []result.Gap) {
	for _, b := range kept {
		mayCreate := func(resource snapshot.Key) bool { return inventory.NamedAfter(b.key, resource) }
		used := slices.IndexFunc(x.references, func(r reference) bool { return r.service == b.key && r.use != mirrorUse })
		removed := slices.IndexFunc(before.files.CustomResources, mayCreate)
		if used >= 0 && removed >= 0 && !slices.ContainsFunc(x.files.CustomResources, mayCreate) {
			resource := before.files.CustomResources[removed]
			gaps = append(gaps, effect.Bind(effect.Unknown("operator-service", x.references[used].from,
				effect.Problem("the change removes or renames %s %s/%s, whose operator might create Service %s.",
					resource.Kind, resource.Namespace, resource.Name, b.key.Name).
					Explain("This resource still refers to that Service.").
					Next("Update the reference, or check that the Service still exists after the change."))))
		}
	}
	return gaps
}
