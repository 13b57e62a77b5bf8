// Package helm_test compares the rendering stage with the helm program, on Istio's own charts.
package helm_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"istio.io/istio/manifests"
	"sigs.k8s.io/yaml"
)

type release struct{ name, chart, values string }

// workspace is a directory with Istio's charts and the renderer.
type workspace string

func newWorkspace(t testing.TB) workspace {
	t.Helper()
	if _, err := exec.LookPath("helm"); err != nil {
		t.Skip("helm is not installed")
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, manifests.FS); err != nil {
		t.Fatal(err)
	}
	workspace("../..").run(t, "go", "build", "-ldflags=-s -w", "-o", filepath.Join(dir, "render"), "./internal/dev/render")
	return workspace(dir)
}

// run returns the output and the CPU time, including that of child processes.
func (w workspace) run(t testing.TB, program string, args ...string) (string, time.Duration) {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stderr = string(w), t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", cmd, err)
	}
	return string(out), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

func (w workspace) write(t testing.TB, name, text string) string {
	t.Helper()
	if err := os.WriteFile(filepath.Join(string(w), name), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return name
}

func (w workspace) helmTemplate(t testing.TB, r release) (string, time.Duration) {
	t.Helper()
	return w.run(t, "helm", "template", r.name, "charts/"+r.chart, "--namespace", "istio-system", "--kube-version", "1.37.0",
		"--skip-tests", "--skip-schema-validation", "--values", w.write(t, "values.yaml", r.values))
}

func (w workspace) render(t testing.TB, releases ...release) (string, time.Duration) {
	t.Helper()
	var text strings.Builder
	for _, r := range releases {
		fmt.Fprintf(&text, `---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: %s}
spec: {destination: {namespace: istio-system}, source: {path: charts/%s, helm: {values: %q}}}
`, r.name, r.chart, r.values)
	}
	return w.run(t, "./render", w.write(t, "releases.yaml", text.String()))
}

func resources(t *testing.T, text string) map[string]any {
	t.Helper()
	out := map[string]any{}
	for document := range strings.SplitSeq("\n"+text, "\n---") {
		var resource map[string]any
		if err := yaml.Unmarshal([]byte(document+"\n"), &resource); err != nil {
			t.Fatal(err)
		}
		if metadata, ok := resource["metadata"].(map[string]any); ok {
			out[fmt.Sprintf("%v %v/%v", resource["kind"], metadata["namespace"], metadata["name"])] = resource
		}
	}
	return out
}

func TestRenderingEqualsHelmTemplate(t *testing.T) {
	w := newWorkspace(t)
	const istiod = "istio-control/istio-discovery"
	for _, r := range []release{
		{"base", "base", "{}"},
		{"default", "default", "{}"},
		{"istiod", istiod, "{}"},
		{"ambient", istiod, "{profile: ambient, autoscaleEnabled: false, replicaCount: 3, resources: null}"},
		{"canary", istiod, "{revision: canary, revisionTags: [prod], pilot: {env: {A: 10000000}}, meshConfig: {accessLogFile: /dev/stdout}}"},
		{"gateway", "gateway", "{}"},
		{"internal", "gateway", "{labels: {istio: internal}, kind: DaemonSet, service: {ports: [{name: tcp, port: 9000, targetPort: 9001}]}}"},
		{"ingress", "gateways/istio-ingress", "{}"},
		{"egress", "gateways/istio-egress", "{}"},
		{"cni", "istio-cni", "{profile: ambient}"},
		{"ztunnel", "ztunnel", "{}"},
	} {
		t.Run(r.name, func(t *testing.T) {
			want, _ := w.helmTemplate(t, r)
			got, _ := w.render(t, r)
			expected := resources(t, want)
			emptySchemas(expected)
			if diff := cmp.Diff(expected, resources(t, got)); diff != "" || len(expected) == 0 {
				t.Errorf("%d resources (-helm +mesh-audit):\n%s", len(expected), diff)
			}
		})
	}
}

// emptySchemas empties the schemas of CustomResourceDefinitions, as the renderer does for a release without patches.
func emptySchemas(resources map[string]any) {
	for name, resource := range resources {
		if !strings.HasPrefix(name, "CustomResourceDefinition ") {
			continue
		}
		spec := resource.(map[string]any)["spec"].(map[string]any)
		for _, version := range spec["versions"].([]any) {
			version.(map[string]any)["schema"].(map[string]any)["openAPIV3Schema"] = map[string]any{}
		}
	}
}

// A patch can refer to a schema, so a release with patches keeps its schemas.
func TestPatchedReleaseEqualsHelmTemplateWithSchemas(t *testing.T) {
	w := newWorkspace(t)
	want, _ := w.helmTemplate(t, release{"base", "base", "{}"})
	got, _ := w.run(t, "./render", w.write(t, "releases.yaml", `
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: base, namespace: istio-system}
spec:
  chart: {spec: {chart: charts/base, sourceRef: {kind: GitRepository, name: flux-system}}}
  postRenderers: [{kustomize: {images: [{name: unused, newTag: v2}]}}]
`))
	if diff := cmp.Diff(resources(t, want), resources(t, got)); diff != "" || !strings.Contains(want, "openAPIV3Schema:") {
		t.Errorf("-helm +mesh-audit:\n%s", diff)
	}
}

// BenchmarkHundredReleases reports the CPU time for 100 gateway releases, relative to running helm for each one.
func BenchmarkHundredReleases(b *testing.B) {
	w := newWorkspace(b)
	var releases []release
	for i := range 100 {
		releases = append(releases, release{fmt.Sprintf("gateway-%d", i), "gateway", fmt.Sprintf("replicaCount: %d", i+1)})
	}
	var ours, helm time.Duration
	for b.Loop() {
		_, spent := w.render(b, releases...)
		ours += spent
		for _, r := range releases {
			_, spent = w.helmTemplate(b, r)
			helm += spent
		}
	}
	b.ReportMetric(ours.Seconds()/float64(b.N), "cpu-s")
	b.ReportMetric(ours.Seconds()/helm.Seconds(), "x-helm")
}
