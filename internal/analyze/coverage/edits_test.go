package coverage_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/coverage"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// The expected results in these tables follow docs/verdicts.md, docs/request-checks.md and docs/multicluster.md.

// edit replaces the first occurrence of a text in a mesh. An empty old text adds documents.
type edit struct {
	name, old, replacement string
	want                   report
}

// report has a part of the text of the only blocking gap and of the only warning. An empty field means that there is none.
type report struct{ gap, warning string }

var passes report

func blocks(text string) report { return report{gap: text} }
func warns(text string) report  { return report{warning: text} }

// inWest separates the manifests of the local cluster from those of the remote cluster west.
const inWest = "# cluster west\n"

var object = meshtest.Object

func manifest(apiVersion, kind, metadata, body string) string {
	return fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {%s}, %s}\n", apiVersion, kind, metadata, body)
}

func installation(spec string) string {
	return manifest("install.istio.io/v1alpha1", "IstioOperator", "namespace: istio-system, name: istio", "spec: {"+spec+"}")
}

func writeClusters(t *testing.T, manifests string) (local string, remotes []input.Remote) {
	t.Helper()
	for i, text := range strings.Split(manifests, inWest) {
		path := filepath.Join(t.TempDir(), "mesh.yaml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			local = path
		} else {
			remotes = append(remotes, input.Remote{Name: "west", Path: path})
		}
	}
	return local, remotes
}

func checkEdits(t *testing.T, manifests string, edits []edit) {
	t.Helper()
	for _, e := range edits {
		t.Run(e.name, func(t *testing.T) {
			if !strings.Contains(manifests, e.old) {
				t.Fatalf("the mesh does not contain %q", e.old)
			}
			d := accountFiles(t, manifests, strings.Replace(manifests, e.old, e.replacement, 1))
			var gaps, warnings []string
			for _, gap := range d.Gaps {
				if gap.Blocking() {
					gaps = append(gaps, gap.Text)
				}
			}
			for _, warning := range d.Warnings {
				warnings = append(warnings, warning.Text)
			}
			if !hasOnly(gaps, e.want.gap) || !hasOnly(warnings, e.want.warning) {
				t.Errorf("got gaps %q and warnings %q, want %+v", gaps, warnings, e.want)
			}
		})
	}
}

func hasOnly(texts []string, part string) bool {
	if part == "" {
		return len(texts) == 0
	}
	return len(texts) == 1 && strings.Contains(texts[0], part)
}

// accountFiles reads both meshes as diff does, with installations and remote clusters. It keeps only the gaps that Account adds.
func accountFiles(t *testing.T, before, after string) *result.Diff {
	t.Helper()
	sides := input.Sides{Options: input.Options{Loaded: func(*load.Result) {}, Notef: t.Logf}}
	sides.Base, sides.BaseRemotes = writeClusters(t, before)
	sides.Head, sides.HeadRemotes = writeClusters(t, after)
	read, err := sides.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var computed [2]*audit.Computation
	for i, m := range []*input.Mesh{read.Base, read.Head} {
		computed[i], err = audit.Compute(m.Snapshot, audit.Options{Details: true})
		if err != nil || len(m.Diagnostics) > 0 {
			t.Fatal(err, m.Diagnostics)
		}
	}
	d := audit.Compare(computed[0].Audit, computed[1].Audit, "base", "head")
	d.Gaps, d.Warnings = nil, nil
	coverage.Account(&coverage.Comparison{
		Diff: d, Base: dataplane.New(computed[0].Mesh()), Head: dataplane.New(computed[1].Mesh()),
		Selects: func(*dataplane.Pod) bool { return true },
	})
	return d
}
