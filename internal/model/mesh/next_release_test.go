package mesh_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/saved"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const (
	releasedFiles = "../../../testdata/compat/8ccd8558/"
	manifests     = releasedFiles + "mesh.yaml"
)

func readMesh(t *testing.T, path, version string) *snapshot.Snapshot {
	t.Helper()
	var o input.Options
	o.Filenames = []string{path}
	o.Istiod.Version = version
	m, err := o.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return m.Snapshot
}

// store saves the manifests as a snapshot and as a report.
func store(t *testing.T, version string) (snapshotFile, reportFile string) {
	t.Helper()
	snap := readMesh(t, manifests, version)
	var file bytes.Buffer
	if err := saved.Write(&file, &saved.Mesh{Snapshot: snap}); err != nil {
		t.Fatal(err)
	}
	predicted, err := audit.Run(snap, audit.Options{Details: true})
	if err != nil {
		t.Fatal(err)
	}
	report, err := json.Marshal(predicted)
	if err != nil {
		t.Fatal(err)
	}
	snapshotFile, reportFile = filepath.Join(t.TempDir(), "mesh.snap"), filepath.Join(t.TempDir(), "mesh.json")
	for path, content := range map[string][]byte{snapshotFile: file.Bytes(), reportFile: report} {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return snapshotFile, reportFile
}

func TestStoredFilesKeepTheirVersionAfterAPatchRelease(t *testing.T) {
	current, _ := mesh.ParseVersion(snapshot.DefaultVersion)
	minor := fmt.Sprintf("%d.%d", current.Major, current.Minor)
	defaultSnapshot, defaultReport := store(t, "")
	minorSnapshot, minorReport := store(t, minor)
	next := mesh.AddPatchRelease(t)

	versionOf := func(s *snapshot.Snapshot) string { return mesh.New(s).Views[0].Version.String() }
	for _, version := range []string{"", minor} {
		if got := versionOf(readMesh(t, manifests, version)); got != next.String() {
			t.Errorf("manifests with version %q mean %s, want %s", version, got, next)
		}
	}
	for _, c := range []struct {
		file, flag, want string
		isSnapshot       bool
	}{
		{defaultSnapshot, "", current.String(), true},
		{minorSnapshot, "", current.String(), true},
		{defaultReport, "", current.String(), false},
		{minorReport, minor, current.String(), false},
		{releasedFiles + "mesh.snap", "", "1.32.2", true},
		{releasedFiles + "minor-version.snap", "", "1.32.2", true},
		{releasedFiles + "mesh.json", "", "1.32.2", false},
	} {
		if c.isSnapshot {
			if got := versionOf(readMesh(t, c.file, "")); got != c.want {
				t.Errorf("%s means %s, want %s", c.file, got, c.want)
			}
		}
		sides := input.Sides{Base: c.file, Head: manifests}
		sides.Istiod.Version = c.flag
		pair, err := sides.Read(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if got := versionOf(pair.Head.Snapshot); got != c.want {
			t.Errorf("manifests that are compared with %s mean %s, want %s", c.file, got, c.want)
		}
	}
}
