package delivery_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
)

var (
	logSetting = delivery.LogSetting("shop", "logs",
		resource("telemetry.istio.io/v1", "Telemetry", "shop", "logs", "accessLogging: [{}]")[len("---\n"):])
	atTop        = command{target: "."}
	otherSidecar = strings.Replace(sidecar("./*"), "shop", "data", 1)
)

func assertMatches(t *testing.T, name string, patterns ...string) {
	t.Helper()
	text, err := os.ReadFile(name)
	for _, pattern := range patterns {
		if err != nil || !regexp.MustCompile(pattern).Match(text) {
			t.Errorf("%s does not match %s: %v\n%s", name, pattern, err, text)
		}
	}
}

func TestNewApplication(t *testing.T) {
	enterRepository(t, tree{
		"root.yaml":               argo("root", "path: prod, targetRevision: main", "in-cluster", "argocd", ""),
		"prod/kustomization.yaml": "namespace: argocd\nresources: [web.yaml]\n",
		"prod/web.yaml": argo("web", "chart: web, targetRevision: 1.0.0", "eu", "shop",
			", project: apps, syncPolicy: {automated: {prune: true}, syncOptions: [Replace=true], retry: {limit: -1}}"),
	})
	u := atTop.run(t, narrow, logSetting)
	if len(u.Refusals) > 0 {
		t.Fatal(u.Refusals)
	}
	assertMatches(t, "prod/kustomization.yaml", "sidecars-prod.yaml")
	assertMatches(t, "prod/sidecars-prod.yaml", "resources-finalizer", "name: eu", "project: apps", "path: sidecars-prod",
		"targetRevision: main", `allowEmpty: true\s+prune: true\s+retry:`, `limit: 10\n$`)
	assertMatches(t, "sidecars-prod/shop-new.yaml", "(?s)kind: Sidecar.*kind: Telemetry")

	edit(t, tree{"sidecars-prod/shop-new.yaml": ""}) // a rollback
	assertMatches(t, "sidecars-prod/README.md", "Keep this file")
	u = atTop.run(t, narrow)
	if len(u.Edits) != 1 || u.Edits[0].Name != "sidecars-prod/shop-new.yaml" {
		t.Errorf("the empty Application is not reused: %+v, %+v", u.Edits, u.Refusals)
	}
}

func TestExistingApplicationTakesOnlySidecars(t *testing.T) {
	enterRepository(t, with(appOfApps, tree{"prod/own.yaml": argo("own", "path: own", "in-cluster", "data", ""), "own/a.yaml": otherSidecar}))
	atTop.run(t, narrow)
	assertMatches(t, "own/shop-new.yaml", "kind: Sidecar")
	atTop.run(t, delivery.Change{Object: copyPolicy.Object, Manifest: copyPolicy.Manifest})
	assertMatches(t, "prod/shop-new.yaml", "kind: AuthorizationPolicy")
}

func TestPrintedApplicationWorks(t *testing.T) {
	second := func(more string) tree {
		return tree{"prod/cart.yaml": argo("cart", "chart: cart", "in-cluster", "shop", more)}
	}
	for reason, c := range map[string]struct {
		files  tree
		target string
		saveAs string
	}{
		"different projects":  {second(", project: other"), ".", "prod/app.yaml"},
		"different automated": {second(", syncPolicy: {automated: {}}"), ".", "prod/app.yaml"},
		"come from the chart": {
			tree{"prod/Chart.yaml": chartMetadata, "prod/web.yaml": "", "prod/templates/web.yaml": appOfApps["prod/web.yaml"]},
			".", "prod/templates/app.yaml",
		},
		"would also change": {
			tree{"root.yaml": argo("root", "path: prod, directory: {recurse: true}", "in-cluster", "argocd", "")}, "prod", "prod/app.yaml",
		},
		"would not be deployed": {
			tree{"root.yaml": argo("root", "path: prod, directory: {include: 'web*'}", "in-cluster", "argocd", "")}, ".", "prod/web-app.yaml",
		},
		"would be inside prod": {tree{"prod/web.yaml": argo("web", "chart: web", "eu", "shop", "")}, "prod", "prod/app.yaml"},
		"would also be deployed": {
			tree{"prod/set.yaml": resource("argoproj.io/v1alpha1", "ApplicationSet", "argocd", "all",
				"generators: [{git: {repoURL: 'https://git.example.com/a', directories: [{path: 'prod/*'}]}}], template: {metadata: "+
					"{name: 'a-{{path.basename}}'}, spec: {source: {repoURL: 'https://git.example.com/a', path: '{{path}}'}}}")},
			"prod", "prod/app.yaml",
		},
	} {
		t.Run(reason, func(t *testing.T) {
			enterRepository(t, with(appOfApps, c.files))
			u := command{target: c.target}.run(t, narrow)
			want := regexp.MustCompile(reason + ".*--update sidecars-prod/")
			if len(u.Edits) > 0 || len(u.Refusals) != 1 || !want.MatchString(u.Refusals[0].Reason) {
				t.Fatalf("got %+v and %+v", u.Refusals, u.Edits)
			}
			command{target: "sidecars-prod/"}.run(t, narrow)
			edit(t, tree{c.saveAs: u.Refusals[0].ManifestToAdd})
			place := atTop.run(t, narrow).Places[narrow.Object]
			if place.File != "sidecars-prod/shop.yaml" || !strings.Contains(place.Deployer, "sidecars-prod") {
				t.Errorf("after the remedy: %+v", place)
			}
		})
	}
}

func TestApplicationAddedBeforeItsDirectory(t *testing.T) {
	for _, target := range []string{".", "sidecars/"} {
		enterRepository(t, with(appOfApps, tree{"prod/own.yaml": argo("sidecars", "path: sidecars", "in-cluster", "shop", "")}))
		u := command{target: target}.run(t, narrow)
		isWritten := filepath.Dir(u.Places[narrow.Object].File) == "sidecars"
		namesDirectory := len(u.Refusals) == 1 && strings.Contains(u.Refusals[0].Reason, "--update sidecars/")
		if target == "." && !namesDirectory || target != "." && !isWritten {
			t.Errorf("%s: got %+v and %+v", target, u.Edits, u.Refusals)
		}
	}
}

func TestLogSettingOfExistingSidecars(t *testing.T) {
	waitsForCRD := strings.Replace(sidecar("./*"), "metadata:\n",
		"metadata:\n  annotations: {argocd.argoproj.io/sync-options: SkipDryRunOnMissingResource=true}\n", 1)
	for name, c := range map[string]struct {
		files         tree
		file, content string
	}{
		"app of apps": {
			with(appOfApps, tree{"prod/all.yaml": waitsForCRD, "prod/istio.yaml": argo("istio", "chart: base", "in-cluster", "istio-system", "")}),
			"prod/all.yaml", `(?s)kind: Telemetry.*SkipDryRun.*sync-wave: "1"`,
		},
		"shared base and name prefix": {
			with(overlays, tree{"prod/kustomization.yaml": "namePrefix: a-\nresources: [../base]\n"}), "prod/shop-new.yaml", "kind: Telemetry",
		},
	} {
		t.Run(name, func(t *testing.T) {
			enterRepository(t, c.files)
			command{}.run(t, logSetting)
			assertMatches(t, c.file, c.content)
			again := command{}.run(t, logSetting)
			if len(again.Edits)+len(again.Refusals) > 0 {
				t.Errorf("the second run has %+v and %+v", again.Edits, again.Refusals)
			}
		})
	}
}
