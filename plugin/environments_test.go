package plugin_test

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// An environment is skipped only if the change touches nothing that it reads.
func TestOnlyUnchangedEnvironmentsAreSkipped(t *testing.T) {
	mesh, deny := storefront["edge.yaml"]+storefront["shop.yaml"], meshtest.Object("AuthorizationPolicy", "shop/deny")
	base := chartWith("deny: false", mesh+"{{ if .Values.deny }}\n"+deny+"{{ end }}").with(repository{
		".mesh-audit.yaml": "default-environment: first\nenvironments: {first: {filename: [first]}, plain: {filename: [plain]}, " +
			"overlay: {kustomize: [overlay]}, flux: {kustomize: [flux]}, helm: {filename: [chart], values: [quiet.yaml]}}",
		"first/mesh.yaml": mesh, "plain/mesh.yaml": mesh, "base/mesh.yaml": mesh, "apps/mesh.yaml": mesh,
		"quiet.yaml": "deny: false", "strict.yaml": "deny: true",
		"base/kustomization.yaml": "resources: [mesh.yaml]", "overlay/kustomization.yaml": "resources: [../base]",
		"flux/kustomization.yaml": "resources: [apps.yaml]",
		"flux/apps.yaml": "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {name: apps, namespace: flux-system}\n" +
			"spec: {path: ./apps, sourceRef: {kind: GitRepository, name: flux-system}}",
	})
	for name, c := range map[string]struct {
		environment string
		head        repository
	}{
		"added file":       {"plain", base.with(repository{"plain/deny.yaml": deny})},
		"included base":    {"overlay", base.with(repository{"base/mesh.yaml": mesh + deny})},
		"path of Flux":     {"flux", base.with(repository{"apps/deny.yaml": deny})},
		"values":           {"helm", base.with(repository{"quiet.yaml": "deny: true"})},
		"only the setting": {"helm", base.edited(t, ".mesh-audit.yaml", "quiet", "strict")},
	} {
		t.Run(name, func(t *testing.T) {
			commitAll(t, base, c.head)
			for _, revisions := range []string{"--base HEAD^", "--base HEAD^ --head HEAD"} {
				status, stdout, stderr := run(t, strings.Fields("diff --fail-on lost -o json "+revisions)...)
				skipped := strings.Count(stdout, `"unchanged": true`)
				if status != breaks || skipped != 4 || !strings.Contains(stdout, "\n  \"environment\": \""+c.environment+`"`) {
					t.Errorf("%s: exit code %d with %d skipped environments, want only %s to fail\n%s", revisions, status, skipped, c.environment, stderr)
				}
			}
		})
	}
}

func TestAcceptedReleaseCoversOneVersion(t *testing.T) {
	base := storefront.with(repository{
		"wiki.yaml": remoteRelease("docs/wiki", "{service: {port: 80}}"), "wiki-route.yaml": publicRoute("docs/wiki", "wiki.example.com", "wiki"),
	})
	commitAll(t, base, base.edited(t, "wiki.yaml", "1.0.0", "1.1.0"))
	const diff = "diff --base HEAD^ --fail-on lost --accepted accepted"
	expectReport(t, diff+" --accept Reviewed", passes, "reviewed.yaml")
	expectReport(t, diff, passes, "ACCEPTED")
	base.edited(t, "wiki.yaml", "1.0.0", "2.0.0").write(t, ".")
	expectReport(t, diff, noVerdict, "Release wiki changed")
}

func TestAcceptedUnknownOutcomeCoversOneEdit(t *testing.T) {
	const script = "function envoy_on_request(h) if h:headers():get('a') then h:respond({[':status']='403'}, '') end end"
	head := storefront.with(repository{"lua.yaml": meshtest.Object("EnvoyFilter", "shop/lua", "configPatches: [{applyTo: HTTP_FILTER, "+
		"match: {context: SIDECAR_INBOUND}, patch: {operation: INSERT_FIRST, value: {name: lua, typed_config: "+
		`{'@type': type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua, inline_code: "`+script+`"}}}}]`)})
	commitAll(t, storefront, head)
	const diff = "diff --base HEAD^ --fail-on lost --accepted accepted"
	expectReport(t, diff+" --accept Reviewed", passes, "reviewed.yaml")
	expectReport(t, diff, passes, `^ACCEPTED[^W]*Accepted\. Reason: Reviewed`) // without a warning
	head.edited(t, "route.yaml", "10s", "20s").write(t, ".")
	expectReport(t, diff, passes, "ACCEPTED")
	head.edited(t, "lua.yaml", "if h", "if not h").write(t, ".")
	expectReport(t, diff, noVerdict, "unless lua denies it")
	expectReport(t, "diff --base HEAD --fail-on lost", noVerdict, "unless lua denies it") // the same edit after the merge
	head.edited(t, "route.yaml", "10s", "20s").write(t, ".")
	expectReport(t, "diff --base HEAD --fail-on lost", passes, "No new failures")
}

func TestRenamedEnvironmentIsCompared(t *testing.T) {
	mesh := storefront["edge.yaml"] + storefront["shop.yaml"]
	named := func(name, added string) repository {
		return repository{"prod/mesh.yaml": mesh, name + "/mesh.yaml": mesh + added,
			".mesh-audit.yaml": fmt.Sprintf("environments: {prod: {filename: [prod]}, %s: {filename: [%[1]s]}}", name)}
	}
	for added, want := range map[string]int{"": passes, meshtest.Object("AuthorizationPolicy", "shop/deny"): breaks} {
		commitAll(t, named("staging", ""), named("stage", added).with(repository{"staging/mesh.yaml": ""}))
		if status, stdout, stderr := run(t, strings.Fields("diff --base HEAD^ --fail-on lost --settings-from base")...); status != want {
			t.Errorf("exit code %d, want %d:\n%s%s", status, want, stdout, stderr)
		}
	}
}

func TestChangeThatAddsTheSettingsIsChecked(t *testing.T) {
	head := storefront.with(repository{".mesh-audit.yaml": "fail-on: lost\nenvironments: {prod: {filename: [.]}}"})
	for want, edit := range map[int]repository{
		passes: head.edited(t, "route.yaml", "10s", "20s"), breaks: head.with(repository{"route.yaml": ""}),
	} {
		commitAll(t, storefront, edit)
		status, stdout, stderr := run(t, strings.Fields("diff --base HEAD^ --settings-from base -o json")...)
		if status != want || !strings.Contains(stdout, `"condition": "lost"`) {
			t.Errorf("exit code %d, want %d from the condition lost:\n%s", status, want, stderr)
		}
	}
}

func TestBrokenEnvironmentBlocksOnlyItsOwnChanges(t *testing.T) {
	for _, first := range []string{"prod", "qa"} {
		base := repository{
			".mesh-audit.yaml":        "default-environment: " + first + "\nenvironments: {prod: {kustomize: [prod]}, qa: {kustomize: [qa]}}",
			"base/kustomization.yaml": "resources: [shop.yaml]", "base/shop.yaml": storefront["shop.yaml"],
			"prod/kustomization.yaml": "resources: [../base]", "qa/kustomization.yaml": "resources: [missing.yaml, ../base]",
		}
		for file, want := range map[string]int{"README.md": 0, "prod/kustomization.yaml": 0, "qa/kustomization.yaml": 3, "base/shop.yaml": 3} {
			commitAll(t, base, base.with(repository{file: base[file] + "\n# edited"}))
			status, stdout, stderr := run(t, strings.Fields("diff --base HEAD^ --fail-on lost")...)
			if status != want || !strings.Contains(stdout, "qa/missing.yaml") {
				t.Errorf("default %s, edited %s: exit code %d, want %d and the missing file:\n%s%s", first, file, status, want, stdout, stderr)
			}
		}
	}
}

// BenchmarkUnchangedEnvironments compares the CPU time for ten overlays, of which one changes, with that for the changed one alone.
// Without gitcache, the ratio is about a third higher.
func BenchmarkUnchangedEnvironments(b *testing.B) {
	base := repository{
		".mesh-audit.yaml": "environments:\n", "base/kustomization.yaml": "resources: [mesh.yaml]", "base/mesh.yaml": storefront["shop.yaml"],
	}
	for i := range 100 {
		base["base/mesh.yaml"] += appWithService(fmt.Sprint("shop/app-", i))
	}
	for i := range 10 {
		base[".mesh-audit.yaml"] += fmt.Sprintf("  e%d: {kustomize: [e%[1]d]}\n", i)
		base[fmt.Sprintf("e%d/kustomization.yaml", i)] = "resources: [../base]"
	}
	commitAll(b, base, base.with(repository{
		"e5/kustomization.yaml": "resources: [../base, cart.yaml]", "e5/cart.yaml": storefront["cart.yaml"],
	}))
	cpuSeconds := func(flags string) float64 {
		b.Setenv("MESH_AUDIT_CACHE_DIR", b.TempDir())
		cmd := exec.Command("mesh-audit", strings.Fields("diff --base HEAD^ --fail-on lost "+flags)...)
		if output, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("%v\n%s", err, output)
		}
		return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	}
	var all, one float64
	for b.Loop() {
		all, one = all+cpuSeconds(""), one+cpuSeconds("--environment e5")
	}
	b.ReportMetric(all/one, "x-one-environment")
}

func TestBootstrapHelmfileIsNoEnvironment(t *testing.T) {
	base := storefront.with(repository{
		"apps/wiki.yaml":          remoteRelease("docs/wiki", "{service: {port: 80}}"),
		"bootstrap/helmfile.yaml": "releases:\n- {name: wiki, namespace: docs, chart: 'oci://charts.example.com/wiki', version: 0.9.0}\n",
	})
	commitAll(t, base, base.edited(t, "route.yaml", "10s", "20s"))
	expectReport(t, "diff --base HEAD^ --fail-on lost", passes, "No new failures")
}
