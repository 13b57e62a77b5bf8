// Package snapshot names the type in which a mesh passes from the readers to the analyses.
package snapshot

import "github.com/mesh-audit/mesh-audit/internal/resource/snapshot"

// Snapshot contains the resources of a mesh. It has no supported members: pass it to package audit or lint.
type Snapshot = snapshot.Snapshot
