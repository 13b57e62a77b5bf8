package edits_test

import (
	"testing"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/shared/edits"
)

func TestOnlySidecarsDiffer(t *testing.T) {
	base := &snapshot.Snapshot{EnvoyFilters: make([]snapshot.EnvoyFilter, 1)}
	for name, test := range map[string]struct {
		edit func(*snapshot.Snapshot)
		want bool
	}{
		"nothing else":         {func(*snapshot.Snapshot) {}, true},
		"EnvoyFilter removed":  {func(s *snapshot.Snapshot) { s.EnvoyFilters = nil }, false},
		"other Istio version":  {func(s *snapshot.Snapshot) { s.Overrides.IstioVersion = "1.30.3" }, false},
		"remote cluster added": {func(s *snapshot.Snapshot) { s.Remotes = make([]snapshot.Remote, 1) }, false},
	} {
		head := *base
		head.Sidecars = make([]snapshot.Config[*networking.Sidecar], 1)
		test.edit(&head)
		if got := edits.OnlySidecarsDiffer(base, &head); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}
