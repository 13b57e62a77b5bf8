package plugin_test

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/dev/repotest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// TestUpdateDeploysWhatWasVerified updates generated repositories, and judges them by what Kustomize and Helm then render.
func TestUpdateDeploysWhatWasVerified(t *testing.T) {
	t.Parallel()
	modes := [][]string{{"--per", "namespace"}, {"--add-only"}, {"--per", "workload"}}
	for i, layout := range repotest.Layouts {
		for seed := range uint64(12) {
			if !meshtest.Thorough() && seed != uint64(i%2) { // the layouts alternate between the two inputs
				continue
			}
			// Six consecutive seeds have every mode with both inputs.
			variant := int(seed) + 2*i
			mode := modes[variant/2%len(modes)]
			fromSnapshot := variant%2 == 1
			t.Run(fmt.Sprintf("%s/%d", layout, seed), func(t *testing.T) {
				t.Parallel()
				checkUpdate(t, repotest.New(t, repotest.Options{Layout: layout, Seed: seed}), mode, fromSnapshot)
			})
		}
	}
}

func checkUpdate(t *testing.T, repo *repotest.Repository, mode []string, fromSnapshot bool) {
	files := repo.Files(t)
	before := repo.Render(t, repotest.Selected)
	staging := repo.Render(t, "staging")
	input := slices.Concat(repo.Input, []string{"--update", repo.Target})
	if fromSnapshot {
		snapshot := savedAs(t, "mesh.snap", nil)
		stdoutOf(t, "snapshot", "-f", savedAs(t, "mesh.yaml", []byte(before.YAML(t))), "-o", snapshot)
		input = []string{"-f", snapshot, "--update", repo.TargetWithoutInput()}
		if _, hasSettings := files[".mesh-audit.yaml"]; hasSettings && input[3] == repo.Target {
			input = append(input, repo.Input...) // they only select the environment
		}
	}
	args := slices.Concat([]string{"suggest", "--traffic", savedAs(t, "calls.csv", []byte(repo.Traffic()))}, mode, input)
	status, stdout, stderr := run(t, args...)
	checkSecretsAndProject(t, repo, before, stdout+stderr)
	if followRemedies(t, repo, stderr) {
		status, stdout, stderr = run(t, args...)
		checkSecretsAndProject(t, repo, before, stdout+stderr)
	}
	t.Logf("%q: exit code %d\n%s", args, status, stderr)
	written := repo.Files(t)
	after := repo.Render(t, repotest.Selected)

	addsOnly := mode[0] == "--add-only"
	isBaseOutside := fromSnapshot && repo.TargetWithoutInput() != repo.Target
	var refusable []*repotest.Team
	for _, team := range repo.Teams {
		narrowsShared := team.HasSharedSidecar && !addsOnly && (team.Hosts[0] == "*/*" || mode[1] == "workload")
		if narrowsShared || team.HasSharedSidecar && isBaseOutside || team.IsShared && !addsOnly {
			refusable = append(refusable, team)
		}
	}
	switch {
	case status != plugin.ExitOK && len(refusable) == 0:
		t.Error("the update was refused needlessly")
	case status == plugin.ExitUsage && !maps.Equal(files, written):
		t.Error("a refusal changed files")
	}
	for _, c := range repo.Calls {
		mustWork := before.Allows(c) || status == plugin.ExitOK || !slices.Contains(refusable, c.From)
		if mustWork && !after.Allows(c) {
			t.Errorf("%s/%s cannot reach %s", c.From.Name, c.Client, c.Host())
		}
	}
	for _, team := range repo.Teams {
		if !addsOnly && !slices.Contains(refusable, team) && !isNarrowed(after, team) {
			t.Errorf("namespace %s still imports everything", team.Name)
		}
	}
	if added, deployed := countSidecars(written)-countSidecars(files), len(after)-len(before); added != deployed {
		t.Errorf("%d Sidecars were written, but %d are deployed", added, deployed)
	}
	checkOnlyGainsHosts(t, staging, repo.Render(t, "staging"))
	for name, text := range files {
		if strings.Count(written[name], "#") < strings.Count(text, "#") {
			t.Errorf("%s lost a comment:\n%s", name, written[name])
		}
	}
	again, _, stderr := run(t, args...)
	if !maps.Equal(written, repo.Files(t)) || (again == plugin.ExitOK) != (status == plugin.ExitOK) {
		t.Errorf("a second run differs: exit code %d\n%s", again, stderr)
	}
}

func countSidecars(files map[string]string) (count int) {
	for _, text := range files {
		count += strings.Count(text, "kind: Sidecar\n")
	}
	return count
}

// isNarrowed reports whether no application of a team imports a host that nothing calls.
func isNarrowed(objects repotest.Objects, team *repotest.Team) bool {
	return !slices.ContainsFunc(team.Apps, func(app string) bool {
		return objects.Allows(repotest.Call{From: team, Client: app, To: &repotest.Team{Name: "unused"}, Server: "unused"})
	})
}

func checkOnlyGainsHosts(t *testing.T, before, after repotest.Objects) {
	if len(before) != len(after) {
		t.Errorf("the other environment has %d objects instead of %d", len(after), len(before))
	}
	for key, old := range before {
		isLost := func(host string) bool { return !slices.Contains(repotest.HostsOf(after[key]), host) }
		switch {
		case reflect.DeepEqual(old, after[key]):
		case after[key] == nil, old.GetKind() != "Sidecar", slices.ContainsFunc(repotest.HostsOf(old), isLost):
			t.Errorf("%s changed in the other environment: %v", key, after[key])
		}
	}
}
