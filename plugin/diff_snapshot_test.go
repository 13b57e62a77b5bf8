package plugin_test

import (
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

var (
	unlisted  = regexp.MustCompile(`^\{"apiVersion":"(argoproj.io|apps.kruise.io|flagger.app)/`)
	podStatus = regexp.MustCompile(`"status":\{"conditions".*`)
	readiness = strings.NewReplacer(`"status":"True"`, `"status":"False"`, `"ready":true`, `"ready":false`)
)

// podState is the state of all pods in namespace shop when a snapshot is taken.
type podState string

var podStates = []podState{"ready", "not ready", "pending"}

// snapshotOfRunning returns a snapshot of an API server that has the manifests, and the resources that controllers create for them.
func snapshotOfRunning(t *testing.T, manifests string, state podState) string {
	t.Helper()
	status, completed, stderr := run(t, "complete", "-f", manifestFile(t, manifests))
	if status != 0 {
		t.Fatal(stderr)
	}
	var stored []string
	for document := range strings.SplitSeq(strings.ReplaceAll(completed, "mesh-audit/assumed", "example.com/created"), "---\n") {
		encoded, err := yaml.YAMLToJSON([]byte(document))
		if err != nil {
			t.Fatal(err)
		}
		switch text := string(encoded); {
		case text == "null" || unlisted.MatchString(text):
		case state == "ready" || !strings.Contains(text, `"namespace":"shop"`):
			stored = append(stored, text)
		case state == "not ready":
			stored = append(stored, readiness.Replace(text))
		case !strings.Contains(text, `"kind":"EndpointSlice"`):
			stored = append(stored, podStatus.ReplaceAllString(text, `"status":{"phase":"Pending"}}`))
		}
	}
	file := filepath.Join(t.TempDir(), "mesh.snap")
	if status, _, stderr, _ := onClusterOf(t, strings.Join(stored, "\n---\n"), nil, "snapshot", "-o", file); status != 0 {
		t.Fatal(stderr)
	}
	return file
}

func manifestFile(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "mesh.yaml")
	write(t, file, text)
	return file
}

func diffManifests(t *testing.T, before, after string, args ...string) (status int, output string) {
	t.Helper()
	args = append([]string{"diff", "--fail-on", "lost", "--base", manifestFile(t, before), "--head", manifestFile(t, after)}, args...)
	status, stdout, stderr := run(t, args...)
	return status, stdout + stderr
}

func TestSnapshotNeverHidesAFailure(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	breaking, seeds := 0, meshtest.Seeds(2, 18)
	for seed := range seeds {
		mesh, random := meshtest.NewRandom(seed), rand.New(rand.NewPCG(seed, 2))
		if seed%4 == 3 {
			mesh = meshtest.NewRandomAmbient(seed)
		}
		state := podStates[random.IntN(len(podStates))]
		snapshot := snapshotOfRunning(t, mesh.String(), state)
		for range 4 {
			edited := mesh.Edit().String()
			status, alone := diffManifests(t, mesh.String(), edited)
			if status != 1 {
				continue
			}
			breaking++
			if status, output := diffManifests(t, mesh.String(), edited, "--on", snapshot); status != 1 {
				t.Errorf("seed %d, pods %s: exit status %d with a snapshot\n%s\nFrom files alone:\n%s", seed, state, status, output, alone)
			}
		}
	}
	t.Logf("%d breaking edits", breaking)
	if breaking < int(seeds)*10/9 {
		t.Error("too few edits break a request")
	}
}

// Each kind of workload gives the same verdict with and without a snapshot, even if its manifests name no namespace.
func TestSnapshotKeepsTheVerdictForEachController(t *testing.T) {
	object := meshtest.Object
	deployment := meshtest.Workload{Name: "shop/cart", Ports: "{name: web, containerPort: 8080}"}.String()
	as := func(apiVersion, kind string) string {
		return strings.Replace(deployment, "apps/v1\nkind: Deployment", apiVersion+"\nkind: "+kind, 1)
	}
	service := object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 80, targetPort: web}]")
	canary := "---\napiVersion: flagger.app/v1beta1\nkind: Canary\nmetadata: {namespace: shop, name: cart}\n" +
		"spec: {targetRef: {kind: Deployment, name: cart}, service: {port: 80, targetPort: web}}\n"
	rest := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/web"}.String() +
		object("VirtualService", "shop/site", "hosts: [a.example.com]", "http: [{route: [{destination: {host: cart}}]}]")
	for kind, c := range map[string]struct{ owner, other string }{
		"Deployment": {deployment, service},
		"Rollout":    {as("argoproj.io/v1alpha1", "Rollout"), service},
		"CloneSet":   {as("apps.kruise.io/v1alpha1", "CloneSet"), service},
		"Canary":     {canary, deployment},
	} {
		before := rest + c.other + c.owner
		snapshot := snapshotOfRunning(t, before, "not ready")
		if status, stdout, _ := run(t, "diff", "--base", snapshot, "-f", manifestFile(t, before), "-o", "json"); status != 0 ||
			strings.Contains(stdout, `"change":`) {
			t.Errorf("%s: unchanged manifests differ from the cluster:\n%s", kind, stdout)
		}
		for name, edit := range map[string]struct {
			from, to string
			status   int
		}{
			"new image":    {"image: app", "image: next", 0},
			"more pods":    {"replicas: 1", "replicas: 3", 0},
			"renamed port": {"name: web, containerPort", "name: www, containerPort", 1},
			"deleted":      {c.owner, "", 1},
		} {
			after := strings.ReplaceAll(before, edit.from, edit.to)
			bare := strings.NewReplacer("namespace: shop, ", "").Replace
			for i, args := range [][]string{{before, after}, {before, after, "--on", snapshot}, {bare(before), bare(after), "--on", snapshot}} {
				if status, output := diffManifests(t, args[0], args[1], args[2:]...); status != edit.status {
					t.Errorf("%s, %s, input %d: exit status %d, want %d\n%s", kind, name, i, status, edit.status, output)
				}
			}
		}
	}
}

func TestSnapshotShowsFailuresAfterARestart(t *testing.T) {
	rest := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/cart"}.String() + meshtest.Workload{Name: "front/ui"}.String() +
		meshtest.Object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 80}]") +
		meshtest.Object("PeerAuthentication", "shop/default", "mtls: {mode: STRICT}")
	before := meshtest.Namespaces("front") + rest
	snapshot := snapshotOfRunning(t, before, "ready")
	for labels, want := range map[string]int{"team: a": 1, "team: a, istio-injection: enabled": 0} {
		after := strings.Replace(before, "istio-injection: enabled", labels, 1)
		if status, output := diffManifests(t, before, after, "--on", snapshot); status != want {
			t.Errorf("%s: exit status %d, want %d\n%s", labels, status, want, output)
		}
	}
}

func TestAmbiguousNamespaceIsIncomplete(t *testing.T) {
	app := func(namespace string) string {
		return meshtest.Workload{Name: namespace + "/cart"}.String() +
			meshtest.Object("Service", namespace+"/cart", "selector: {app: cart}", "ports: [{name: http, port: 80}]")
	}
	snapshot := snapshotOfRunning(t, meshtest.Namespaces("shop", "staging")+app("shop")+app("staging"), "ready")
	before := strings.ReplaceAll(app("shop"), "namespace: shop, ", "")
	harmless := strings.Replace(before, "replicas: 1", "replicas: 2", 1)
	if status, output := diffManifests(t, before, harmless, "--on", snapshot); status != 3 || !strings.Contains(output, "staging") {
		t.Errorf("exit status %d, want 3 and the possible namespaces\n%s", status, output)
	}
	if status, output := diffManifests(t, before, harmless, "--on", snapshot, "-n", "shop"); status != 0 {
		t.Errorf("exit status %d with -n\n%s", status, output)
	}
}
