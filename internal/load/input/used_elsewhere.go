package input

import (
	"maps"
	"slices"
	"sync"

	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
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
