package input

import (
	"maps"
	"slices"
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// usesOf returns the value of render.Change.Uses for a mesh and its manifests.
func usesOf(mesh *snapshot.Snapshot, manifests *render.Summary) func(source.ID) bool {
	used := sync.OnceValue(func() map[source.ID]bool {
		ids := map[source.ID]bool{}
		services := slices.Collect(maps.Keys(placeholder.NamedServices(mesh)))
		for i := range mesh.Services { // placeholders, and those of --on
			services = append(services, mesh.Services[i].Key())
		}
		for _, key := range services {
			if id := (source.ID{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name}); manifests.Definitions[id] == nil {
				ids[id] = true
				ids[source.ID{Kind: key.Kind, Name: key.Name}] = true
			}
		}
		for i := range mesh.Namespaces {
			ns := &mesh.Namespaces[i]
			lacksManifest := ns.Implied || ns.Placeholder() || ns.Annotations[snapshot.AssumedAnnotation] != ""
			ids[source.ID{Kind: ns.Kind, Name: ns.Name}] = lacksManifest || mesh.Running()
		}
		return ids
	})
	return func(id source.ID) bool { return used()[id] }
}

// servicesOf returns the value of render.Change.ServicesOf for a mesh and its manifests.
func servicesOf(mesh *snapshot.Snapshot, manifests *render.Summary) func(source.ID, map[string]string) []source.ID {
	return func(workload source.ID, labels map[string]string) (ids []source.ID) {
		for i := range mesh.Services {
			svc := &mesh.Services[i]
			isInNamespace := workload.Namespace == "" || workload.Namespace == svc.Namespace
			if !isInNamespace || svc.Placeholder() || len(svc.Spec.Selector) == 0 || !snapshot.Selects(svc.Spec.Selector, labels) {
				continue
			}
			id := workload
			id.Namespace = svc.Namespace
			isOtherBackend := func(pod snapshot.Pod) bool {
				isSelected := pod.Namespace == svc.Namespace && !pod.Placeholder() && snapshot.Selects(svc.Spec.Selector, pod.Labels)
				return isSelected && (inventory.WorkloadOf(&pod).Name != id.Name || manifests.Definitions[id] != nil)
			}
			if !slices.ContainsFunc(mesh.Pods, isOtherBackend) {
				ids = append(ids, source.ID{Kind: svc.Kind, Namespace: svc.Namespace, Name: svc.Name})
			}
		}
		return ids
	}
}
