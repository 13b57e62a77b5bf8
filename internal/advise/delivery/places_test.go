package delivery_test

import (
	"cmp"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
)

func TestPlaceOfANewSidecar(t *testing.T) {
	const createsNamespace = ", syncPolicy: {syncOptions: [CreateNamespace=true]}"
	inWave := func(manifest, wave string) string {
		return strings.Replace(manifest, "metadata:\n", "metadata:\n  annotations: {argocd.argoproj.io/sync-wave: '"+wave+"'}\n", 1)
	}
	forWorkload := narrow
	forWorkload.HasSelector = true
	for name, c := range map[string]struct {
		files         tree
		command       command
		file, content string // content is a regular expression
	}{
		"overlay of a release": {files: with(overlays, tree{"base/all.yaml": helmRelease("shop", "web", "")}), file: "prod/shop-new.yaml"},
		"helmCharts": {
			files: tree{"prod/web/kustomization.yaml": "helmCharts: [{name: web, repo: 'https://charts.invalid', namespace: shop}]\n"},
			file:  "prod/web/shop-new.yaml",
		},
		"ApplicationSet": {
			files: with(appOfApps, tree{"prod/web.yaml": resource("argoproj.io/v1alpha1", "ApplicationSet", "argocd", "all",
				"generators: [{list: {elements: [{app: web}]}}], template: {metadata: {name: '{{app}}'}, "+
					"spec: {source: {repoURL: 'https://charts.invalid', chart: web}, destination: {namespace: shop}}}")}),
			file: "prod/sidecars-prod/shop-new.yaml",
		},
		"release before a Job": {
			files: with(appOfApps, tree{
				"seed.yaml": argo("seed", "path: jobs", "in-cluster", "shop", ""), "jobs/all.yaml": resource("batch/v1", "Job", "shop", "seed", ""),
			}),
			command: command{target: "."}, file: "sidecars-prod/shop-new.yaml",
		},
		"next place after a project": {
			files: with(appOfApps, tree{
				"prod/project.yaml": project("destinations: []"), "shop/all.yaml": shopNamespace,
				"prod/shop.yaml": argo("shop", "path: shop", "in-cluster", "shop", ", project: other"),
			}),
			command: command{target: "."}, file: "shop/shop-new.yaml",
		},
		"after the namespace and the CRD": {
			files: with(appOfApps, tree{
				"prod/web.yaml":   inWave(argo("web", "chart: web", "in-cluster", "shop", createsNamespace), "3"),
				"prod/istio.yaml": argo("istio", "chart: base", "in-cluster", "istio-system", ""),
			}),
			file: "prod/sidecars-prod.yaml", content: `argocd.argoproj.io/sync-wave: "4"`,
		},
		"with the Sidecar that it relieves": {
			files: with(appOfApps, tree{"prod/all.yaml": inWave(strings.Replace(sidecar("./*"), "default", "all", 1), "-1")}),
			file:  "prod/all.yaml", content: `name: default\n.*\n.*\n.*sync-wave: "-1"`,
		},
		"ignored copy and unused kustomization": {
			files: with(fluxApps, tree{
				"prod/kustomization.yaml": "resources: [all.yaml]\n", "prod/all.yaml": web, "local/kustomization.yaml": "resources: [../prod]\n",
				".gitignore": "tmp/\n", "tmp/clusters/dev/apps.yaml": flux("apps", "prod", ""),
			}),
			command: command{target: "."}, file: "prod/shop-new.yaml",
		},
		"root that configures Istio": {
			files: with(fluxApps, tree{
				"prod/all.yaml":           helmRelease("shop", "web", "") + helmRelease("istio-system", "base", ""),
				"clusters/prod/mesh.yaml": flux("mesh", "mesh", ", dependsOn: [{name: apps}]"),
				"mesh/all.yaml":           resource("security.istio.io/v1", "PeerAuthentication", "istio-system", "default", ""),
			}),
			command: command{target: "."}, file: "mesh/shop-new.yaml",
		},
		"release that is turned off": {
			files: with(fluxApps, tree{
				"prod/all.yaml": helmRelease("shop", "web", ""), "old.yaml": flux("old", "old", ""), "old/all.yaml": helmRelease("shop", "old", ""),
			}),
			command: command{target: "."}, file: "prod/shop-new.yaml",
		},
		"two copies of the root Application": {
			files: tree{
				"root.yaml":          argo("root", "path: prod/apps", "in-cluster", "argocd", ""),
				"prod/root.yaml":     argo("root", "path: prod/apps", "in-cluster", "argocd", ""),
				"prod/apps/web.yaml": appOfApps["prod/web.yaml"],
			},
			file: "prod/sidecars-apps/shop-new.yaml",
		},
		"scratch file": {
			files:   tree{"all.yaml": flux("a", "./", "") + flux("b", "./", "") + web, ".gitignore": "tmp/\n", "tmp/notes": "a"},
			command: command{target: "tmp/new.yaml"}, file: "tmp/new.yaml",
		},
		"file that nothing deploys": {
			files:   with(overlays, tree{"base/all.yaml": web, "notes.yaml": "a: b\n"}),
			command: command{target: "new.yaml", input: []string{"prod"}}, file: "new.yaml",
		},
		"new directory in a kustomization": {
			files: with(overlays, tree{"base/all.yaml": web}), command: command{target: "prod/mesh/"},
			file: "prod/mesh/kustomization.yaml", content: `resources:\n- shop.yaml\n`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			enterRepository(t, c.files)
			u := c.command.run(t, forWorkload)
			text, err := os.ReadFile(c.file)
			if err != nil || !regexp.MustCompile(cmp.Or(c.content, "namespace: shop\nspec:")).Match(text) {
				t.Fatalf("%v, %+v, %+v:\n%s", err, u.Refusals, u.Edits, text)
			}
			again := c.command.run(t, forWorkload)
			if len(again.Edits)+len(again.Refusals) > 0 {
				t.Errorf("the second run has %+v and %+v", again.Edits, again.Refusals)
			}
		})
	}
}

func TestEqualEditsShareAPatch(t *testing.T) {
	all := deployment("shop", "a", "") + deployment("shop", "b", "") + deployment("shop", "ab", "") +
		deployment("data", "c", "") + deployment("edge", "a", "") + deployment("edge", "d", "")
	enterRepository(t, with(overlays, tree{"base/all.yaml": all}))
	for _, step := range []struct {
		changes []delivery.Change
		patches int
	}{
		{[]delivery.Change{labelPods("shop", "a"), labelPods("shop", "b")}, 1},
		{[]delivery.Change{labelPods("data", "c")}, 1},
		{[]delivery.Change{labelPods("edge", "d")}, 2}, // the first patch would also select edge/a
	} {
		u := command{}.run(t, step.changes...)
		text, err := os.ReadFile("prod/kustomization.yaml")
		if err != nil || len(u.Places) != len(step.changes) || strings.Count(string(text), "- target:") != step.patches {
			t.Fatalf("%v, %+v:\n%s", err, u.Refusals, text)
		}
	}
}

func TestCommentsOutsideAnEditStay(t *testing.T) {
	enterRepository(t, with(overlays, tree{
		"prod/kustomization.yaml": "resources: [../base, own.yaml]\npatches:\n  # - path: debug.yaml\n",
		"prod/own.yaml":           shopNamespace + policy("copy", "/") + "\n# about get\n" + policy("get", "/"),
	}))
	command{}.run(t, labelPods("shop", "web"), delivery.Change{Object: copyPolicy.Object, Delete: true})
	assertUnchanged(t, ".", tree{"prod/own.yaml": shopNamespace + "\n# about get\n" + policy("get", "/")})
	text, err := os.ReadFile("prod/kustomization.yaml")
	if err != nil || !strings.Contains(string(text), "# - path: debug.yaml") {
		t.Errorf("%v:\n%s", err, text)
	}
}

func TestLeftoversOfARevert(t *testing.T) {
	for syncPolicy, want := range map[string]int{"{}": 1, "{automated: {selfHeal: true}}": 1, "{automated: {prune: true}}": 0} {
		enterRepository(t, tree{"root.yaml": argo("web", "path: prod", "in-cluster", "shop", ", syncPolicy: "+syncPolicy), "prod/all.yaml": web})
		u := command{}.run(t, narrow)
		if len(u.Places) != 1 || len(u.Leftovers) != want {
			t.Errorf("%s: got %+v", syncPolicy, u)
		}
	}
}
