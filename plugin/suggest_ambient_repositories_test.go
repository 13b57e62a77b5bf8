package plugin_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/dev/repotest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// TestAmbientUpdateReachesItsEnd repeats the command and a commit on generated repositories, and judges each state by what
// Kustomize renders.
func TestAmbientUpdateReachesItsEnd(t *testing.T) {
	t.Parallel()
	teams := 3 // each team adds steps, and makes every step slower
	if meshtest.Thorough() {
		teams = 4
	}
	for i, layout := range slices.DeleteFunc(slices.Clone(repotest.Layouts), func(l repotest.Layout) bool { return l == repotest.Charts }) {
		for seed := range meshtest.Seeds(1, 6) {
			t.Run(fmt.Sprintf("%s/%d", layout, seed), func(t *testing.T) {
				t.Parallel()
				policies := &teamPolicies{seed: seed*uint64(len(repotest.Layouts)) + uint64(i), readers: map[string]string{}}
				repo := repotest.New(t, repotest.Options{Layout: layout, Seed: seed, Teams: teams, NoPrefixes: true, Extra: policies.documents})
				checkMigration(t, repo, policies, (int(seed)+i)%2 == 1)
			})
		}
	}
}

// teamPolicies adds what needs a waypoint or a special edit, and knows the resulting access table.
type teamPolicies struct {
	seed    uint64
	teams   []*repotest.Team
	readers map[string]string // by application, the only namespace that may call it, and only with GET
}

// documents returns the same for each environment. A team admits only an earlier one, so that a safe order exists.
func (p *teamPolicies) documents(team *repotest.Team, _ *rand.Rand) []string {
	if !slices.Contains(p.teams, team) {
		p.teams = append(p.teams, team)
	}
	index := slices.Index(p.teams, team)
	random := rand.New(rand.NewPCG(p.seed, uint64(index)))
	resource := func(apiVersion, kind, name, spec string) string {
		return fmt.Sprintf("apiVersion: %s\nkind: %s\nmetadata:\n  name: %s\nspec: %s\n", apiVersion, kind, name, spec)
	}
	template := func(name, label, container string) string {
		return fmt.Sprintf("template: {metadata: {labels: {app: %s%s}}, spec: {containers: [{name: app, image: app}%s]}}", name, label, container)
	}
	const optsOut = `, sidecar.istio.io/inject: "false"`
	documents := []string{[]string{
		resource("apps/v1", "Deployment", "tuned",
			"{selector: {matchLabels: {app: tuned}}, "+template("tuned", ", istio.io/rev: default", ", {name: istio-proxy, image: auto}")+"}"),
		resource("batch/v1", "CronJob", "backup", "{schedule: '@daily', jobTemplate: {spec: {"+template("backup", optsOut, "")+"}}}"),
		resource("batch/v1", "Job", "seed", "{"+template("seed", optsOut, "")+"}"),
		resource("networking.istio.io/v1", "VirtualService", "timeout",
			fmt.Sprintf("{hosts: [%s], http: [{timeout: 1s, route: [{destination: {host: %[1]s}}]}]}", team.Apps[1])),
	}[random.IntN(4)]}
	importsAll := func(other *repotest.Team) bool { return other.Hosts == nil || other.Hosts[0] == "*/*" }
	clients := slices.DeleteFunc(slices.Clone(p.teams[:index]), func(other *repotest.Team) bool { return !importsAll(other) })
	if len(clients) == 0 {
		return documents
	}
	server := team.Apps[0]
	p.readers[server] = clients[random.IntN(len(clients))].Name
	return append(documents, resource("security.istio.io/v1", "AuthorizationPolicy", "readers", fmt.Sprintf(
		"{selector: {matchLabels: {app: %s}}, rules: [{from: [{source: {namespaces: [%s]}}], to: [{operation: {methods: [GET]}}]}]}",
		server, p.readers[server])))
}

// checkAccess traces both methods from every application to every other. It returns the traced mesh.
func (p *teamPolicies) checkAccess(t *testing.T, objects repotest.Objects) *mesh.Mesh {
	t.Helper()
	m := mesh.New(meshtest.Load(t, "---\n"+objects.YAML(t))[0])
	network := dataplane.New(m)
	check := func(from *repotest.Team, client string, to *repotest.Team, server string) {
		for _, method := range []string{"GET", "POST"} {
			paths, err := network.Trace(dataplane.Request{
				Source: dataplane.Source{Namespace: from.Name, Workload: client},
				Scheme: dataplane.HTTP, Method: method, Host: server + "." + to.Name, Port: 8080, Path: "/",
			})
			if err != nil {
				t.Fatal(err)
			}
			isAllowed := p.readers[server] == "" || p.readers[server] == from.Name && method == "GET"
			if outcome := dataplane.Worst(paths).Outcome; outcome.Succeeded() != isAllowed {
				t.Fatalf("%s from %s to %s: %s", method, client, server, outcome.Reason)
			}
		}
	}
	for _, from := range p.teams {
		for _, to := range p.teams {
			for _, client := range from.Apps {
				check(from, client, to, to.Apps[0])
				check(from, client, to, to.Apps[1])
			}
		}
	}
	return m
}

func checkMigration(t *testing.T, repo *repotest.Repository, policies *teamPolicies, fromSnapshot bool) {
	maxSteps := 12
	if repo.HasReleases() { // the edits of releases are commits of their own
		maxSteps *= 2
	}
	first := repo.Render(t, repotest.Selected)
	staging := repo.Render(t, "staging")
	state := first
	for step := 0; ; step++ {
		m := policies.checkAccess(t, state)
		files := repo.Files(t)
		args := slices.Concat([]string{"suggest", "--ambient", "--update", repo.Target}, repo.Input)
		if fromSnapshot {
			snapshot := savedAs(t, "mesh.snap", nil)
			stdoutOf(t, "snapshot", "-f", savedAs(t, "mesh.yaml", []byte(state.YAML(t))), "-o", snapshot)
			args = []string{"suggest", "--ambient", "--update", repo.TargetWithoutInput(), "-f", snapshot}
		}
		printed := ""
		if meshtest.Thorough() && !fromSnapshot {
			printed = string(stdoutOf(t, slices.Concat([]string{"suggest", "--ambient", "-o", "yaml"}, repo.Input)...))
		}
		status, stdout, stderr := run(t, args...)
		checkSecretsAndProject(t, repo, first, stdout+stderr)
		if step < maxSteps && maps.Equal(files, repo.Files(t)) && followRemedies(t, repo, stdout+stderr) {
			state = repo.Render(t, repotest.Selected)
			continue
		}
		if status != plugin.ExitOK || step == maxSteps {
			t.Fatalf("step %d: exit code %d\n%s%s", step, status, stdout, stderr)
		}
		written := repo.Files(t)
		if maps.Equal(files, written) {
			checkAmbientEnd(t, m, first, state, stdout)
			return
		}
		repo.Commit(t)
		if fromSnapshot && strings.Contains(stdout, "This is the last step") { // the cluster has not caught up
			again := string(stdoutOf(t, args...))
			if !strings.Contains(again, "\nUNCHANGED:") || !maps.Equal(written, repo.Files(t)) {
				t.Errorf("the same snapshot must not lead to another step:\n%s", again)
			}
		}
		for name, text := range written {
			losesEntry := filepath.Base(name) == "kustomization.yaml" && len(text) < len(files[name])
			if printed != "" && text != files[name] && !losesEntry && !strings.Contains(printed, name) {
				t.Errorf("the printed step does not name %s:\n%s", name, printed)
			}
			if filepath.Base(name) == "apps.yaml" && strings.Count(text, "#") != strings.Count(files[name], "#") {
				t.Errorf("%s lost a comment:\n%s", name, text)
			}
		}
		if !reflect.DeepEqual(staging, repo.Render(t, "staging")) {
			t.Fatalf("step %d changed the other environment:\n%s", step, stdout)
		}
		state = repo.Render(t, repotest.Selected)
	}
}

func checkAmbientEnd(t *testing.T, m *mesh.Mesh, first, last repotest.Objects, report string) {
	if !strings.HasPrefix(report, "DONE:") {
		t.Errorf("the plan did not reach its end:\n%s", report)
	}
	for i := range m.Snapshot.Pods {
		pod := &m.Snapshot.Pods[i]
		app := pod.Labels["app"]
		mustBeAmbient := strings.Contains(app, "-app") || app == "tuned"
		if mustBeAmbient && !mesh.IsAmbient(pod) || app == "backup" && mesh.IsAmbient(pod) {
			t.Errorf("pod %s/%s is in the wrong mode", pod.Namespace, pod.Name)
		}
	}
	for key, object := range last {
		labels, _, _ := unstructured.NestedStringMap(object.Object, "metadata", "labels")
		_, injects := labels["istio-injection"]
		switch kind := object.GetKind(); {
		case kind == "Sidecar", kind == "AuthorizationPolicy" && object.GetName() == "readers":
			t.Errorf("%s remains", key)
		case kind == "Namespace" && (injects || labels["istio.io/dataplane-mode"] != "ambient"):
			t.Errorf("%s has the labels %v", key, labels)
		case kind == "Job" && !reflect.DeepEqual(object, first[key]):
			t.Errorf("%s was edited", key)
		}
	}
}
