package plugin_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

func stdoutOf(t testing.TB, args ...string) []byte {
	t.Helper()
	var out, errs bytes.Buffer
	if code := plugin.Main(t.Context(), args, genericiooptions.IOStreams{Out: &out, ErrOut: &errs}); code != plugin.ExitOK {
		t.Fatalf("%q: exit code %d\n%s\n%s", args, code, &errs, &out)
	}
	return out.Bytes()
}

func suggestJSON(t *testing.T, args ...string) *suggest.Report {
	t.Helper()
	r := &suggest.Report{}
	if err := json.Unmarshal(stdoutOf(t, append([]string{"suggest", "-o", "json"}, args...)...), r); err != nil {
		t.Fatal(err)
	}
	return r
}

func savedAs(t testing.TB, name string, content []byte) string {
	t.Helper()
	name = filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(name, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// unscopedMesh writes a STRICT mesh of two-port Services with three pods each, and its traffic:
// every workload calls two Services of its own namespace and two random ones.
func unscopedMesh(t testing.TB, namespaces, services int) (manifests, traffic string) {
	var mesh, calls bytes.Buffer
	random := rand.New(rand.NewPCG(1, 1))
	mesh.WriteString("apiVersion: security.istio.io/v1\nkind: PeerAuthentication\n" +
		"metadata: {name: default, namespace: istio-system}\nspec: {mtls: {mode: STRICT}}\n")
	for i := range services {
		fmt.Fprintf(&mesh, `---
apiVersion: v1
kind: Service
metadata: {name: svc-%[1]d, namespace: ns-%[2]d}
spec: {selector: {app: svc-%[1]d}, ports: [{name: http, port: 8080}, {name: grpc, port: 9090}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: svc-%[1]d, namespace: ns-%[2]d}
spec:
  replicas: 3
  selector: {matchLabels: {app: svc-%[1]d}}
  template: {metadata: {labels: {app: svc-%[1]d}}, spec: {containers: [{name: app, image: app}]}}
`, i, i%namespaces)
		for _, to := range []int{(i + namespaces) % services, (i + 2*namespaces) % services, random.IntN(services), random.IntN(services)} {
			fmt.Fprintf(&calls, "ns-%d,svc-%d,svc-%d.ns-%d.svc.cluster.local\n", i%namespaces, i, to, to%namespaces)
		}
	}
	return savedAs(t, "mesh.yaml", mesh.Bytes()), savedAs(t, "traffic.csv", calls.Bytes())
}

func TestSuggestOnUnscopedMesh(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	if testing.Short() {
		t.Skip("compares hundreds of proxies")
	}
	services := 200
	if meshtest.Thorough() {
		services = 400
	}
	t.Run("40 namespaces", func(t *testing.T) { checkUnscopedMesh(t, 40, services, 40, 88) })
	t.Run("one namespace", func(t *testing.T) { checkUnscopedMesh(t, 1, services/2, services/2, 90) })
}

func checkUnscopedMesh(t *testing.T, namespaces, services, wantSidecars int, wantPercent float64) {
	mesh, traffic := unscopedMesh(t, namespaces, services)
	if text := stdoutOf(t, "suggest", "-f", mesh, "--traffic", traffic); bytes.Count(text, []byte("\n")) > 60 {
		t.Errorf("more than 60 lines:\n%s", text)
	}
	r := suggestJSON(t, "-f", mesh, "--traffic", traffic, "--all")
	saved := 100 * float64(r.Selected.Saving.Bytes) / float64(r.Bytes)
	t.Logf("%d Sidecars save %.1f%% with %d client-host pairs", len(r.Proposals), saved, r.Traffic.Pairs)
	if saved < wantPercent || len(r.Proposals) != wantSidecars || r.Selected.Saving.IstiodMemory <= 0 {
		t.Fatalf("want %d Sidecars that save %v%% and some memory, got %+v", wantSidecars, wantPercent, r.Selected)
	}
	manifests := stdoutOf(t, "suggest", "-f", mesh, "--traffic", traffic, "--all", "-o", "yaml")
	sidecars := savedAs(t, "sidecars.yaml", manifests)
	checked := sidecars
	if !meshtest.Thorough() { // The time that diff takes grows with the number of Sidecars.
		sample := bytes.SplitAfter(manifests, []byte("\n---\n"))[:wantSidecars/10]
		checked = savedAs(t, "sample.yaml", bytes.Join(sample, nil))
	}
	stdoutOf(t, "diff", "--on", mesh, "-f", checked, "--traffic", traffic, "--fail-on", "lost")
	again := suggestJSON(t, "-f", mesh, "-f", sidecars, "--traffic", traffic, "--all")
	if len(again.Proposals)+len(again.Notes) > 0 || again.Bytes != r.Bytes-r.Selected.Saving.Bytes {
		t.Errorf("after applying: %d bytes, %+v, %+v", again.Bytes, again.Proposals, again.Notes)
	}
}

// The case is istio/istio#12765. The sizes are the output of conformance/cmd/judge for its base and head.
func TestSuggestOneDatabaseOfThirty(t *testing.T) {
	const mesh = "../testdata/cases/49-suggest-sidecar-for-proxy-that-sees-30-tcp-services/base.yaml"
	r := suggestJSON(t, "-f", mesh, "-n", "stream", "--declared-only", "--istio-version", "1.31.0")
	if len(r.Proposals) != 1 {
		t.Fatalf("%+v", r)
	}
	var hosts []string
	for _, h := range r.Proposals[0].Hosts {
		hosts = append(hosts, strings.TrimSuffix(h.Host, ".svc.cluster.local"))
	}
	size := r.Proposals[0].PerProxy
	if !slices.Equal(hosts, []string{"./*", "team-2/db-1.team-2"}) || size.Base != 56754 || size.Head != 18909 {
		t.Errorf("hosts %q, sizes %+v", hosts, size)
	}
}
