package input

import (
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// prunedSince lists the resources of a saved mesh that Flux or Argo CD has deleted, because the files no longer have them.
// A cluster shows its own state, so nothing is removed from it.
func prunedSince(on *reading, files *load.Result) []snapshot.Key {
	if !on.isSnapshotFile() || files.Rendering == nil {
		return nil
	}
	inFiles := map[snapshot.Key]bool{}
	for _, key := range overlay.KeysOf(files) {
		inFiles[key] = true
		inFiles[snapshot.Key{Kind: "Namespace", Name: key.Namespace}] = true
	}
	inventory := files.Rendering.Inventory()
	return overlay.Keys(on.files.Saved.Snapshot, func(m *snapshot.Meta) bool {
		isDeployed := m.ManagedBy != nil && m.Provenance == nil
		return isDeployed && m.Prunable && !inFiles[m.Key()] && inventory.Pruned(*m.ManagedBy, m.Ref())
	})
}
