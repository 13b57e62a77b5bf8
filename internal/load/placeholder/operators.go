package placeholder

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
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

// successor returns the new custom resource that takes the name of a workload which a backend's Service selected, or nil.
func (x *index) successor(before *index, b *backend) *snapshot.Key {
	if b.service == nil {
		return nil
	}
	for _, o := range before.files.Objects {
		workload, template := keyOf(o.Obj), effect.PodTemplate(o.Obj)
		isRemoved := template != nil && workload.Namespace == b.key.Namespace && !x.defined[workload]
		if !isRemoved || !snapshot.Selects(b.service.Spec.Selector, template.Labels) {
			continue
		}
		i := slices.IndexFunc(x.files.CustomResources, func(resource snapshot.Key) bool {
			hasSameName := resource.Namespace == workload.Namespace && resource.Name == workload.Name
			return hasSameName && !slices.Contains(before.files.CustomResources, resource)
		})
		if i >= 0 {
			return &x.files.CustomResources[i]
		}
	}
	return nil
}

// successorGaps reports the backends whose workload becomes a custom resource, because the labels of an operator's pods are unknown.
func (x *index) successorGaps(before *index, replaced []*backend) (gaps []result.Gap) {
	for _, b := range replaced {
		if resource := x.successor(before, b); resource != nil {
			gaps = append(gaps, effect.Bind(effect.Unknown("operator-workload", b.route,
				effect.Problem("%s %s/%s replaces the workload of a backend, and the pods of its operator are not in the input.",
					resource.Kind, resource.Namespace, resource.Name).
					Next("Check that the new pods have the labels and ports of the previous ones."))))
		}
	}
	return gaps
}
