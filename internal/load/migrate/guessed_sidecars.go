package migrate

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
)

// Before format 18, only this sentence recorded assumed sidecars. It must not follow later changes of wording.
const assumedSidecarsSuffix = " Pods are assumed to have a sidecar (override with --inject)"

// markGuessedSidecars treats the injection label of each synthesized Namespace as a guess.
// Earlier formats did not record whether --inject had confirmed the label.
func markGuessedSidecars(s *snapshot.Snapshot) {
	if !slices.ContainsFunc(s.Gaps, func(g result.Gap) bool { return strings.HasSuffix(g.Text, assumedSidecarsSuffix) }) {
		return
	}
	if s.Elsewhere == nil {
		s.Elsewhere = map[snapshot.Key]bool{}
	}
	for i := range s.Namespaces {
		ns := &s.Namespaces[i]
		if ns.Annotations[snapshot.AssumedAnnotation] != "" && injection.Requested(ns.Labels) {
			s.Elsewhere[unseen.InjectionLabel(ns.Name)] = true
		}
	}
}
