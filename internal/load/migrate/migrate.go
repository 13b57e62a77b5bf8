// Package migrate updates the content of snapshots that were stored in an earlier format.
package migrate

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
)

// Snapshot derives what the given format did not store, and adds a gap for what cannot be derived.
func Snapshot(s *snapshot.Snapshot, format byte) {
	if format < provenanceFormat {
		for _, cluster := range s.Clusters() {
			migrateProvenance(cluster)
		}
	}
	if format < 12 {
		migrateGapCodes(s)
	}
	if format < 9 {
		migrateAmbient(s)
	}
	if format < 3 {
		s.Gaps = append(s.Gaps, missingRoutes(s)...)
	}
}

// missingRoutes reports the Gateway API and Ingress resources of which formats 1 and 2 stored only the name.
func missingRoutes(s *snapshot.Snapshot) (gaps []result.Gap) {
	for i := range s.Unmodelled {
		if o := &s.Unmodelled[i]; strings.HasSuffix(o.Kind, "networking.k8s.io") && !strings.Contains(o.Kind, "Class.") {
			gaps = append(gaps, effect.Problem("this snapshot is from an earlier mesh-audit release, which did not save the resource's spec").
				Next("Take a new snapshot").
				Describe(result.Gap{Kind: result.Unmodelled, Blocks: result.BlocksAll, Code: "snapshot-without-spec", Object: o.Ref()}))
		}
	}
	return gaps
}
