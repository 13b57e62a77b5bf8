package delivery_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamledit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// teamFiles has a kustomization with a workload for each namespace.
func teamFiles(namespaces ...string) map[string]string {
	files := map[string]string{}
	for _, namespace := range namespaces {
		files[namespace+"/kustomization.yaml"] = "resources: [app.yaml]\n"
		files[namespace+"/app.yaml"] = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: app, namespace: " + namespace + "}\n"
	}
	return files
}

func writeTree(t testing.TB, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		name = filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// prepareSidecars gives each namespace a Sidecar that imports only that namespace.
func prepareSidecars(t testing.TB, dir string, namespaces ...string) *delivery.Update {
	target, err := delivery.NewTarget(dir)
	if err != nil {
		t.Fatal(err)
	}
	repository, err := target.Open(t.Context(), delivery.Options{Mesh: snapshot.NewBuilder().Build()})
	if err != nil {
		t.Fatal(err)
	}
	defer repository.Close()
	batch := delivery.Batch{Suffix: "sidecars"}
	for _, namespace := range namespaces {
		batch.Changes = append(batch.Changes, delivery.Change{
			Object: delivery.SidecarID(namespace, "default"), Hosts: [][]yamledit.Item{{{Value: "./*"}}},
			Manifest: "apiVersion: networking.istio.io/v1\nkind: Sidecar\nmetadata: {name: default, namespace: " + namespace + "}\n" +
				"spec: {egress: [{hosts: [./*]}]}\n",
		})
	}
	u, err := repository.Prepare(t.Context(), batch)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

func assertUnchanged(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, want := range files {
		if got, _ := os.ReadFile(filepath.Join(dir, name)); string(got) != want {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}

func TestFailedWriteRestoresEarlierFiles(t *testing.T) {
	files := teamFiles("billing", "shop")
	dir := writeTree(t, files)
	u := prepareSidecars(t, dir, "billing", "shop")
	// The last file cannot replace a directory.
	if err := os.Mkdir(filepath.Join(dir, "shop/shop-sidecars.yaml"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := u.Write(); err == nil || len(u.Edits) != 4 {
		t.Fatalf("got %v for %v", err, u.Edits)
	}
	assertUnchanged(t, dir, files)
	if _, err := os.Stat(filepath.Join(dir, "billing/billing-sidecars.yaml")); err == nil {
		t.Error("the new file of billing remains")
	}
}

func TestNewerKustomizationIsKept(t *testing.T) {
	files := teamFiles("shop")
	dir := writeTree(t, files)
	u := prepareSidecars(t, dir, "shop")
	files["shop/kustomization.yaml"] += "# edited\n"
	if err := os.WriteFile(filepath.Join(dir, "shop/kustomization.yaml"), []byte(files["shop/kustomization.yaml"]), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := u.Write(); !errors.Is(err, userfile.ErrChanged) {
		t.Errorf("got %v", err)
	}
	assertUnchanged(t, dir, files)
}

// Each edit of shop's kustomization keeps the verified Sidecar from being deployed. billing must still get its own.
func TestRenderingDecides(t *testing.T) {
	const patch = "resources: [app.yaml]\npatches:\n- target: {kind: Sidecar}\n  patch: '%s'\n"
	for reason, kustomization := range map[string]string{
		"would change spec.egress[0].hosts": fmt.Sprintf(patch, `[{"op": "add", "path": "/spec/egress/0/hosts/-", "value": "*/*"}]`),
		"does not read":                     fmt.Sprintf(patch, `{$patch: delete, apiVersion: v1, kind: Any, metadata: {name: any}}`),
		"would deploy it as":                fmt.Sprintf(patch, `[{"op": "replace", "path": "/metadata/namespace", "value": "other"}]`),
		"With this change":                  fmt.Sprintf(patch, `[{"op": "remove", "path": "/missing"}]`),
	} {
		files := teamFiles("billing", "shop")
		files["shop/kustomization.yaml"] = kustomization
		u := prepareSidecars(t, writeTree(t, files), "billing", "shop")
		if len(u.Refusals) != 1 || u.Refusals[0].Namespace != "shop" || !strings.Contains(u.Refusals[0].Reason, reason) {
			t.Errorf("%s: got %+v", reason, u.Refusals)
		}
		if len(u.Edits) != 2 || filepath.Base(u.Edits[0].Name) != "billing-sidecars.yaml" {
			t.Errorf("%s: got %+v", reason, u.Edits)
		}
	}
}

func TestEncodingOfAKustomizationStays(t *testing.T) {
	files := teamFiles("shop")
	files["shop/kustomization.yaml"] = "\ufeffresources:\r\n- app.yaml\r\n"
	dir := writeTree(t, files)
	if err := prepareSidecars(t, dir, "shop").Write(); err != nil {
		t.Fatal(err)
	}
	files["shop/kustomization.yaml"] += "- shop-sidecars.yaml\r\n"
	assertUnchanged(t, dir, files)
}

// BenchmarkPrepare shows how the cost grows with the repository.
func BenchmarkPrepare(b *testing.B) {
	for _, count := range []int{100, 1000} {
		b.Run(fmt.Sprint(count, "files"), func(b *testing.B) {
			var namespaces []string
			for i := range count / 2 {
				namespaces = append(namespaces, fmt.Sprint("team", i))
			}
			dir := writeTree(b, teamFiles(namespaces...))
			for b.Loop() {
				if u := prepareSidecars(b, dir, namespaces...); len(u.Edits) != count {
					b.Fatalf("got %d edits, and %v", len(u.Edits), u.Refusals)
				}
			}
		})
	}
}
