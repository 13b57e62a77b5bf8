package delivery_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// remedy is a refusal, with the edits and the command that its text asks for.
type remedy struct {
	files   tree
	link    string // a dangling link to create
	change  delivery.Change
	first   command
	refusal string // a regular expression
	edits   tree
	second  command
}

var elsewhere = &result.Ref{Kind: "Application", Name: "web-prod"}

func labelingSet(mode string) string {
	return resource("argoproj.io/v1alpha1", "ApplicationSet", "argocd", "all",
		"generators: [{list: {elements: [{app: web}]}}], template: {metadata: {name: '{{app}}'}, spec: {"+
			"source: {repoURL: 'https://git.example.com/a', path: prod/web}, destination: {namespace: shop}, "+
			"syncPolicy: {syncOptions: [CreateNamespace=true], managedNamespaceMetadata: {labels: {mode: "+mode+"}}}}}")
}

func readingAll(cluster, excluded string) string {
	return argo(cluster, "path: ., directory: {recurse: true, exclude: '"+excluded+"'}", cluster, "shop", "")
}

var remedies = map[string]remedy{
	"variable": {
		files:  tree{"apps.yaml": flux("apps", "prod", ", postBuild: {substitute: {KEY: key}}"), "prod/all.yaml": web + policy("get", "/${KEY}")},
		change: copyPolicy, refusal: "uses the variable KEY.* yourself", edits: tree{"prod/copy.yaml": policy("copy", "/${KEY}")},
	},
	"templated policy": {
		files:  tree{"prod/Chart.yaml": chartMetadata, "prod/templates/all.yaml": web + policy("get", `/{{ "key" }}`)},
		change: copyPolicy, refusal: "from a template.* yourself", edits: tree{"prod/templates/copy.yaml": policy("copy", `/{{ "key" }}`)},
	},
	"value from a plugin": {
		files:  tree{"prod/all.yaml": web + policy("get", "/<path:vault#key>")},
		change: copyPolicy, refusal: "values in the mesh.* yourself", edits: tree{"prod/copy.yaml": policy("copy", "/<path:vault#key>")},
	},
	"generated file": {
		files: tree{"prod/all.yaml": "# DO NOT EDIT\n" + web}, change: labelPods("shop", "web"),
		refusal: "In the source of prod/all.yaml, label the pods", edits: tree{"prod/all.yaml": "# DO NOT EDIT\n" + movedWeb},
	},
	"SOPS": {
		files: tree{"prod/all.yaml": web + "sops: {mac: a}\n"}, change: labelPods("shop", "web"),
		refusal: "with sops edit", edits: tree{"prod/all.yaml": movedWeb + "sops: {mac: b}\n"},
	},
	"submodule": {
		files:  with(fluxApps, tree{"prod/sub/.git": "gitdir: ../../.git/modules/sub\n", "prod/sub/all.yaml": web}),
		change: labelPods("shop", "web"), refusal: "In the repository of prod/sub/all.yaml", edits: tree{"prod/sub/all.yaml": movedWeb},
	},
	"link": {
		files: tree{"prod/kustomization.yaml": "resources: [all.yaml]\n", "prod/all.yaml": web}, link: "prod/shop-new.yaml",
		change: narrow, refusal: "Remove the link", edits: tree{"prod/shop-new.yaml": ""},
	},
	"ignored file": {
		files:  with(fluxApps, tree{"prod/all.yaml": web, ".gitignore": "*-new.yaml\n"}),
		change: narrow, refusal: "Change .gitignore", edits: tree{".gitignore": ""},
	},
	"unlisted file": {
		files:  tree{"prod/kustomization.yaml": "resources: [all.yaml]\n", "prod/all.yaml": web, "prod/shop-new.yaml": policy("get", "/")},
		change: narrow, refusal: "or delete it", edits: tree{"prod/shop-new.yaml": ""},
	},
	"filter": {
		files:  tree{"root.yaml": argo("web", "path: prod, directory: {include: all.yaml}", "in-cluster", "shop", ""), "prod/all.yaml": web},
		change: narrow, refusal: "Include that file",
		edits: tree{"root.yaml": argo("web", "path: prod, directory: {include: '{all,shop-new}.yaml'}", "in-cluster", "shop", "")},
	},
	"shared Sidecar": {
		files: overlays, change: narrow, refusal: "Move the Sidecar",
		edits: tree{"base/all.yaml": web, "prod/own.yaml": sidecar("*/*"), "prod/kustomization.yaml": "resources: [../base, own.yaml]\n"},
	},
	"file outside the target": {
		files:  with(overlays, tree{"dev/kustomization.yaml": "resources: []\n"}),
		change: narrow, refusal: "a directory that contains it", second: command{target: "."},
	},
	"unreadable environment": {
		files: with(overlays, tree{"dev/kustomization.yaml": "resources: [\n"}), change: narrow,
		first: command{target: ".", input: []string{"prod"}}, refusal: "Fix kustomization dev",
		edits: tree{"dev/kustomization.yaml": "resources: []\n"}, second: command{target: ".", input: []string{"prod"}},
	},
	"shared directory": {
		files:  with(fluxApps, tree{"clusters/dev/apps.yaml": flux("apps", "prod", ""), "prod/web.yaml": helmRelease("shop", "web", "")}),
		change: narrow, refusal: "is shared by .* --update sidecars/", second: command{target: "sidecars/"},
	},
	"separate directory has another use": {
		files: with(fluxApps, tree{
			"clusters/dev/apps.yaml": flux("apps", "prod", ""), "prod/all.yaml": web, "sidecars/all.yaml": deployment("logs", "agent", ""),
		}),
		change: narrow, refusal: "--update sidecars-2/", second: command{target: "sidecars-2/"},
	},
	"separate directory is read by two controllers": {
		files: tree{
			"root.yaml": readingAll("dev", "root.yaml") + readingAll("prod", "root.yaml"), "prod/all.yaml": web,
			".git/config": "[remote \"origin\"]\nurl = https://git.example.com/a\n",
		},
		change: narrow, first: command{target: "sidecars/"}, refusal: "exclude sidecars from .*argocd/dev .* directory.exclude",
		edits:  tree{"root.yaml": readingAll("dev", "{root.yaml,sidecars/*}") + readingAll("prod", "root.yaml")},
		second: command{target: "sidecars/"},
	},
	"deployer in another repository": {
		files:  tree{"prod/all.yaml": deployment("logs", "agent", "")},
		change: narrow, refusal: "Nothing in prod deploys .* --update sidecars/", second: command{target: "sidecars/"},
	},
	"shared chart": {
		files: with(appOfApps, tree{
			"chart/Chart.yaml": chartMetadata, "chart/templates/all.yaml": web, "dev.yaml": argo("dev", "path: chart", "in-cluster", "dev", ""),
			"prod/web.yaml": argo("web", "path: chart", "in-cluster", "shop", ""),
		}),
		change: narrow, first: command{target: "chart", input: []string{"root.yaml"}}, refusal: "release, such as prod",
	},
	"several environments": {
		files:  with(overlays, tree{"base/all.yaml": helmRelease("shop", "web", "")}),
		change: narrow, first: command{target: "."}, refusal: "Specify the directory of one",
	},
	"chart released from elsewhere": {
		files: tree{"prod/Chart.yaml": chartMetadata, "prod/templates/all.yaml": web}, change: narrow,
		first: command{manager: elsewhere}, refusal: "web-prod .* --update sidecars/", second: command{target: "sidecars/", manager: elsewhere},
	},
	"directory deployed from elsewhere": {
		files: tree{"prod/all.yaml": web}, change: narrow,
		first: command{manager: elsewhere}, refusal: "web-prod .* -f prod", second: command{input: []string{"prod"}, manager: elsewhere},
	},
	"management cluster": {
		files: with(appOfApps, tree{
			"prod/web.yaml":     argo("web", "chart: web", "eu", "shop", "") + argo("platform", "path: platform", "eu", "shop", ""),
			"platform/all.yaml": shopNamespace,
		}),
		change: narrow, first: command{target: "prod/new.yaml"}, refusal: "management cluster.* contains platform", second: command{target: "."},
	},
	"namespace of the root": {
		files: with(fluxApps, tree{
			"prod/kustomization.yaml": "namespace: flux-system\nresources: [web.yaml]\n",
			"prod/web.yaml":           helmRelease("flux-system", "web", ", targetNamespace: shop"),
		}),
		change: narrow, refusal: "--update sidecars/", second: command{target: "sidecars/"},
	},
	"kind not allowed": {
		files:  with(appOfApps, tree{"project.yaml": project(anyDestination + ", namespaceResourceWhitelist: []")}),
		change: narrow, refusal: "project.yaml:2, add {group: networking.istio.io, kind: Sidecar} to spec.namespaceResourceWhitelist",
		edits: tree{"project.yaml": project(anyDestination + ", namespaceResourceWhitelist: [{group: networking.istio.io, kind: Sidecar}]")},
	},
	"repository not allowed": {
		files: tree{
			"root.yaml":     argo("root", "path: prod", "in-cluster", "argocd", ", project: admin"),
			"prod/web.yaml": strings.Replace(appOfApps["prod/web.yaml"], "git.example.com", "charts.invalid", 1),
			"project.yaml":  project(anyDestination + ", sourceRepos: ['https://charts.invalid/*']"),
		},
		change: narrow, refusal: "add 'https://git.example.com/a' to spec.sourceRepos",
		edits: tree{"project.yaml": project(anyDestination + ", sourceRepos: ['https://*/a.git']")},
	},
	"log setting not allowed": {
		files: with(appOfApps, tree{
			"prod/all.yaml": sidecar("./*"), "prod/web.yaml": argo("web", "chart: web", "in-cluster", "shop", ", project: other"),
			"project.yaml": project(anyDestination + ", namespaceResourceWhitelist: [{group: '*', kind: Sidecar}]"),
		}),
		change: logSetting, refusal: "add {group: telemetry.istio.io, kind: Telemetry}", edits: tree{"project.yaml": project(anyDestination)},
	},
	"second Telemetry": {
		files:  tree{"prod/all.yaml": web + resource("telemetry.istio.io/v1", "Telemetry", "shop", "own", "")},
		change: logSetting, refusal: "Add the accessLogging field .* prod/all.yaml",
		edits: tree{"prod/all.yaml": web + resource("telemetry.istio.io/v1", "Telemetry", "shop", "own", "accessLogging: [{}]")},
	},
	"labels from an ApplicationSet": {
		files: with(appOfApps, tree{"prod/web.yaml": labelingSet("sidecar"), "prod/web/all.yaml": web}),
		edits: tree{"prod/web.yaml": labelingSet("ambient")},
		change: delivery.Change{Object: source.ID{Kind: "Namespace", Name: "shop"}, Edit: func(object map[string]any) {
			_ = unstructured.SetNestedField(object, "ambient", "metadata", "labels", "mode") // the labels are a map
		}},
		refusal: `^Its labels are spec.template.spec.\S+ in prod/web.yaml:2. Edit them there`,
	},
	"kind denied": {
		files:  with(appOfApps, tree{"project.yaml": project(anyDestination + ", namespaceResourceBlacklist: [{group: '*.io', kind: S*}]")}),
		change: narrow, refusal: "remove .* from spec.namespaceResourceBlacklist", edits: tree{"project.yaml": project(anyDestination)},
	},
	"namespace not allowed": {
		files:  with(appOfApps, tree{"project.yaml": project("destinations: [{server: '*', namespace: argocd}, {name: eu, namespace: shop}]")}),
		change: narrow, refusal: "add {name: 'in-cluster', namespace: shop} to spec.destinations",
		edits: tree{"project.yaml": project("destinations: [{name: 'in-cluster', namespace: shop}]")},
	},
	"namespace denied": {
		files:  with(appOfApps, tree{"project.yaml": project("destinations: [{name: '*', namespace: '*'}, {server: '*', namespace: '!s*'}]")}),
		change: narrow, refusal: "remove the entry with namespace '!s", edits: tree{"project.yaml": project(anyDestination)},
	},
	"release creates the namespace": {
		files: with(fluxApps, tree{
			"prod/web.yaml": helmRelease("flux-system", "web", ", targetNamespace: shop, install: {createNamespace: true}"),
		}),
		change: narrow, refusal: "never finish.* Add a manifest of Namespace shop", edits: tree{"prod/shop.yaml": shopNamespace},
	},
	"release installs the CRD": {
		files:  with(fluxApps, tree{"prod/all.yaml": helmRelease("shop", "web", "") + helmRelease("istio-system", "base", "")}),
		change: narrow, refusal: "never finish.* --update sidecars/", second: command{target: "sidecars/"},
	},
	"dependent root installs the CRD": {
		files: with(fluxApps, tree{
			"clusters/prod/istio.yaml": flux("istio", "istio", ", dependsOn: [{name: apps}]"),
			"prod/all.yaml":            helmRelease("shop", "web", ""), "istio/all.yaml": helmRelease("istio-system", "base", ""),
		}),
		change:  delivery.Change{Object: copyPolicy.Object, Manifest: copyPolicy.Manifest},
		refusal: "never finish.* Put the manifest of Namespace",
		edits:   tree{"shop/all.yaml": shopNamespace, "clusters/prod/shop.yaml": flux("shop", "shop", "")}, second: command{target: "."},
	},
	"selector": {
		files:  tree{"prod/all.yaml": strings.ReplaceAll(web, "app: web", "mode: sidecar")},
		change: labelPods("shop", "web"), refusal: "selector lacks that label", edits: tree{"prod/all.yaml": web},
	},
}

func TestRemedies(t *testing.T) {
	for name, c := range remedies {
		t.Run(name, func(t *testing.T) {
			enterRepository(t, c.files)
			if c.link != "" {
				err := os.Symlink("../../outside.yaml", c.link)
				if err != nil {
					t.Fatal(err)
				}
			}
			u := c.first.run(t, c.change)
			if len(u.Edits) > 0 || len(u.Refusals) != 1 || !regexp.MustCompile(c.refusal).MatchString(u.Refusals[0].Reason) {
				t.Fatalf("want the refusal %q, got %+v and %+v", c.refusal, u.Refusals, u.Edits)
			}
			t.Log(u.Refusals[0].Reason)
			edit(t, c.edits)
			u = c.second.run(t, c.change)
			if len(u.Refusals) > 0 {
				t.Errorf("after the remedy: %+v", u.Refusals)
			}
		})
	}
}

// Whatever else a refusal of a new Sidecar advises, the last path that it names takes the Sidecar.
func TestRefusalsNameAnAcceptedPath(t *testing.T) {
	namedPath := regexp.MustCompile(`.*--update (\S+/)`)
	// These need another input or an edit first.
	exceptions := []string{
		"shared Sidecar", "file outside the target", "unreadable environment", "several environments",
		"separate directory is read by two controllers",
	}
	for name, c := range remedies {
		if c.change.Hosts == nil || c.link != "" || slices.Contains(exceptions, name) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			enterRepository(t, c.files)
			reason := c.first.run(t, c.change).Refusals[0].Reason
			match := namedPath.FindStringSubmatch(reason)
			if match == nil {
				t.Fatalf("the refusal names no path: %s", reason)
			}
			next := c.first
			next.target = match[1]
			u := next.run(t, c.change)
			if len(u.Refusals) > 0 || len(u.Places) != 1 {
				t.Errorf("%s\nAfter that: %+v", reason, u.Refusals)
			}
		})
	}
}
