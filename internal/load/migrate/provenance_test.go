package migrate_test

import (
	"bytes"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/load/migrate"
	"github.com/mesh-audit/mesh-audit/internal/load/saved"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func manifestsIn(s *snapshot.Snapshot) map[snapshot.Key]snapshot.OwnerRef {
	manifests := map[snapshot.Key]snapshot.OwnerRef{}
	for _, table := range s.Tables() {
		for m := range table.All() {
			if m.Provenance != nil {
				manifests[m.Key()] = m.Provenance.Manifest
			}
		}
	}
	return manifests
}

// TestProvenanceOfFormat14 compares the guesses for a stored snapshot with what completion records for its manifests.
func TestProvenanceOfFormat14(t *testing.T) {
	const dir = "../../../testdata/compat/e4f14a14/"
	data, err := os.ReadFile(dir + "mesh.snap")
	if err != nil {
		t.Fatal(err)
	}
	stored, err := saved.Read(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	files, err := load.Files(t.Context(), load.Options{Filenames: []string{dir + "mesh"}})
	if err != nil {
		t.Fatal(err)
	}
	complete.Apply(files, complete.Options{Overrides: stored.Snapshot.Overrides}) // with the default Istio version of that release
	current := files.Snapshot()

	stock := snapshot.Key{Kind: "Rollout", Namespace: "shop", Name: "stock"}
	if stored.Snapshot.FindWorkload(stock) == nil {
		t.Error("the DeploymentConfig is not assumed to be a Rollout")
	}
	migrate.RolloutKindsIn(current).CorrectSnapshot(stored.Snapshot)
	if diff := cmp.Diff(manifestsIn(current), manifestsIn(stored.Snapshot)); diff != "" {
		t.Error(diff)
	}
}
