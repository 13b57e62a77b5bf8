package dependency

import "github.com/mesh-audit/mesh-audit/internal/resource/snapshot"

// IsPinned reports whether a Sidecar's owner has ruled out narrowing it. Any value but "false" counts, so that a typo is safe.
func IsPinned(sidecar *snapshot.Meta) bool {
	value, found := sidecar.Annotations[snapshot.KeepImportsAnnotation]
	return found && value != "false"
}
