package inventory

import "github.com/mesh-audit/mesh-audit/internal/resource/snapshot"

// ShowSameManifests reports whether both inputs, or neither, would include Secret sources and application ConfigMaps.
// Clusters and older snapshot files can lack them, so their absence is not a deletion.
func ShowSameManifests(a, b *snapshot.Snapshot) bool {
	return a.MentionsUnread == b.MentionsUnread && a.Running() == b.Running()
}
