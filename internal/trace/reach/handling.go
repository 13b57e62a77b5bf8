package reach

import (
	"bytes"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// ChangedHandling compares the paths that deliver a request to the same backend in both meshes, and returns
// the first difference in how they deliver it.
func ChangedHandling(before, after *Summary) (old, current dataplane.Handling, changed bool) {
	for i := range before.Paths {
		p := &before.Paths[i]
		if p.Outcome.Disposition() != dataplane.Delivered && !p.FailsAtGuessedSidecar() {
			continue
		}
		j := slices.IndexFunc(after.Paths, func(other dataplane.Path) bool {
			return other.Outcome.Disposition() == dataplane.Delivered && other.Backend() == p.Backend()
		})
		if j < 0 {
			continue
		}
		old, current = p.Handling(), after.Paths[j].Handling()
		if old.TLS != current.TLS || old.ClientCertificate != current.ClientCertificate || old.FailClosed != current.FailClosed ||
			!bytes.Equal(old.CORSPolicy.GetValue(), current.CORSPolicy.GetValue()) {
			return old, current, true
		}
	}
	return old, current, false
}
