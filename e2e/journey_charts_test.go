package e2e

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// forWorkload fills in a file of testdata/journey.
func forWorkload(t *testing.T, file, namespace, name string) string {
	return strings.NewReplacer("NAMESPACE", namespace, "NAME", name).Replace(readText(t, "testdata", "journey", file))
}

// serveChart returns the URL of a Helm repository, whose chart "service" deploys one workload.
func serveChart(t *testing.T) string {
	dir := t.TempDir()
	template := forWorkload(t, "workload.yaml", "{{ .Release.Namespace }}", "{{ .Release.Name }}")
	must(t, os.MkdirAll(filepath.Join(dir, "service", "templates"), 0o755))
	must(t, os.WriteFile(filepath.Join(dir, "service", "templates", "all.yaml"), []byte(template), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "service", "Chart.yaml"), []byte("{apiVersion: v2, name: service, version: 1.0.0}\n"), 0o600))
	publish := exec.CommandContext(t.Context(), "sh", "-c", "helm package service && helm repo index .")
	publish.Dir = dir
	must(t, publish.Run())
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(server.Close)
	return server.URL
}

// installReleases stands in for Flux's Helm controller. It replaces each HelmRelease with the resources of its chart.
func installReleases(t *testing.T, rendered string) (installed string) {
	for document := range strings.SplitSeq(rendered, "\n---\n") {
		objects, err := decodeAll([]byte(document))
		must(t, err)
		switch o := objects[0]; o.GetKind() {
		case "HelmRepository":
		case "HelmRelease":
			labels := "labels: {" + releaseLabel + ": " + o.GetName() + ", helm.toolkit.fluxcd.io/namespace: " + o.GetNamespace() + "}, "
			installed += strings.ReplaceAll(forWorkload(t, "workload.yaml", o.GetNamespace(), o.GetName()), "metadata: {", "metadata: {"+labels)
		default:
			installed += "---\n" + document + "\n"
		}
	}
	return installed
}

const releaseLabel = "helm.toolkit.fluxcd.io/name"
