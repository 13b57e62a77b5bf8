package plugin_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/dev/repotest"
)

// TestUpdateGoesAroundCharts applies the checks of the other generated repositories to a shared chart and to a remote chart.
func TestUpdateGoesAroundCharts(t *testing.T) {
	t.Parallel()
	for _, layout := range repotest.ReleaseLayouts {
		for seed := range meshtest.Seeds(2, 12) {
			t.Run(fmt.Sprintf("sidecars/%s/%d", layout, seed), func(t *testing.T) {
				t.Parallel()
				level := []string{"namespace", "workload"}[(seed+seed/6)%2]
				checkUpdate(t, repotest.New(t, repotest.Options{Layout: layout, Seed: seed}), []string{"--per", level}, true)
			})
		}
		for seed := range meshtest.Seeds(1, 6) {
			t.Run(fmt.Sprintf("ambient/%s/%d", layout, seed), func(t *testing.T) {
				t.Parallel()
				policies := &teamPolicies{seed: seed, readers: map[string]string{}}
				checkMigration(t, repotest.New(t, repotest.Options{Layout: layout, Seed: seed, Teams: 3, Extra: policies.documents}), policies, true)
			})
		}
	}
}

// checkSecretsAndProject requires that no secret is written or printed, and that the AppProject lists the kind of each new object.
func checkSecretsAndProject(t *testing.T, repo *repotest.Repository, before repotest.Objects, output string) {
	t.Helper()
	texts := repo.Files(t)
	texts["the output"] = output
	for name, text := range texts {
		for variable, value := range repo.Variables {
			if strings.Contains(text, value) {
				t.Errorf("%s has the value of %s:\n%s", name, variable, text)
			}
		}
	}
	project := texts[repotest.ProjectFile]
	if project == "" {
		return
	}
	for key, object := range repo.Render(t, repotest.Selected) {
		if before[key] == nil && !strings.Contains(project, "kind: "+object.GetKind()+"}") {
			t.Errorf("the project forbids %s", key)
		}
	}
}

// followRemedies makes and commits the edits that the output names for the next step. It reports whether there were any.
func followRemedies(t *testing.T, repo *repotest.Repository, output string) (isEdited bool) {
	t.Helper()
	if !repo.HasReleases() {
		return false
	}
	output, _, _ = strings.Cut(strings.Join(strings.Fields(output), " "), "Later steps")
	each := func(pattern string, follow func(match []string)) {
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(output, -1) {
			t.Log("following:", match[0])
			follow(match)
			isEdited = true
		}
	}
	editPolicy := func(team string, edit func(policy string) string) {
		name := repo.ExtraFile(repotest.Selected, team)
		policy := regexp.MustCompile(`---\napiVersion: security.*\n.*\nmetadata:\n.*\n  name: readers\n.*\n`)
		repo.Write(t, name, policy.ReplaceAllStringFunc(repo.Files(t)[name], edit))
	}
	each(`add (\{[^}]*\}) to spec.namespaceResourceWhitelist`, func(m []string) {
		repo.Write(t, repotest.ProjectFile, repo.Files(t)[repotest.ProjectFile]+"  - "+m[1]+"\n")
	})
	each(`change the labels of Service \w+/(\S+) \((.*?)\)`, func(m []string) { repo.SetLabels(t, m[1], "Service", strings.Fields(m[2])) })
	each(`For Deployment \w+/(\S+), change the pod labels \((.*?)\)`, func(m []string) {
		repo.SetLabels(t, m[1], "Deployment", strings.Fields(m[2]))
	})
	each(`add a copy named (\S+) to namespace (\w+), with the label (.*?), with (targetRefs: \S+) instead`, func(m []string) {
		editPolicy(m[2], func(policy string) string {
			copied := strings.Replace(policy, "name: readers", "name: "+m[1]+"\n  labels: {"+m[3]+"}", 1)
			return policy + regexp.MustCompile(`selector: .*?\}\}`).ReplaceAllString(copied, m[4])
		})
	})
	each(`: delete AuthorizationPolicy (\w+)/readers`, func(m []string) { editPolicy(m[1], func(string) string { return "" }) })
	if isEdited {
		repo.Commit(t)
	}
	return isEdited
}
