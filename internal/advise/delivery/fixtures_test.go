package delivery_test

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamledit"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitenv"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// tree has the content of each file. An empty text removes the file.
type tree = map[string]string

func resource(apiVersion, kind, namespace, name, spec string) string {
	return fmt.Sprintf("---\napiVersion: %s\nkind: %s\nmetadata:\n  name: %s\n  namespace: %s\nspec: {%s}\n",
		apiVersion, kind, name, namespace, spec)
}

func flux(name, dir, more string) string {
	return resource("kustomize.toolkit.fluxcd.io/v1", "Kustomization", "flux-system", name,
		"path: "+dir+", sourceRef: {kind: GitRepository, name: flux-system}"+more)
}

func helmRelease(namespace, chart, more string) string {
	return resource("helm.toolkit.fluxcd.io/v2", "HelmRelease", namespace, chart,
		"chart: {spec: {chart: "+chart+", sourceRef: {kind: HelmRepository, name: charts}}}"+more)
}

func argo(name, from, cluster, namespace, more string) string {
	return resource("argoproj.io/v1alpha1", "Application", "argocd", name, fmt.Sprintf(
		"source: {repoURL: 'https://git.example.com/a', %s}, destination: {name: %s, namespace: %s}%s", from, cluster, namespace, more))
}

func project(spec string) string {
	return resource("argoproj.io/v1alpha1", "AppProject", "argocd", "default", spec)
}

func deployment(namespace, name, podLabels string) string {
	return resource("apps/v1", "Deployment", namespace, name,
		"selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web"+podLabels+"}}}")
}

func sidecar(host string) string {
	return resource("networking.istio.io/v1", "Sidecar", "shop", "default", "egress: [{hosts: ['"+host+"']}]")
}

func policy(name, value string) string {
	return resource("security.istio.io/v1", "AuthorizationPolicy", "shop", name, "rules: [{to: [{operation: {paths: ['"+value+"']}}]}]")
}

func labelPods(namespace, name string) delivery.Change {
	id := source.ID{Group: "apps", Kind: "Deployment", Namespace: namespace, Name: name}
	return delivery.Change{Object: id, Instruction: "label the pods", Edit: func(object map[string]any) {
		_ = unstructured.SetNestedField(object, "ambient", "spec", "template", "metadata", "labels", "mode") // the labels are a map
	}}
}

const (
	shopNamespace  = "---\napiVersion: v1\nkind: Namespace\nmetadata: {name: shop}\n"
	chartMetadata  = "{apiVersion: v2, name: web, version: 1.0.0}\n"
	anyDestination = "destinations: [{name: '*', namespace: '*'}]"
)

var (
	web      = deployment("shop", "web", "")
	movedWeb = deployment("shop", "web", ", mode: ambient")
	narrow   = delivery.Change{
		Object: delivery.SidecarID("shop", "default"), Manifest: sidecar("./*")[len("---\n"):], Hosts: [][]yamledit.Item{{{Value: "./*"}}},
	}
	copyPolicy = delivery.Change{
		Object:   source.ID{Group: "security.istio.io", Kind: "AuthorizationPolicy", Namespace: "shop", Name: "copy"},
		Manifest: policy("copy", "/key")[len("---\n"):],
		Originals: []delivery.Original{
			{Object: source.ID{Group: "security.istio.io", Kind: "AuthorizationPolicy", Namespace: "shop", Name: "get"}, Copied: "/key"},
		},
	}
	fluxApps  = tree{"clusters/prod/apps.yaml": flux("apps", "prod", "")}
	appOfApps = tree{
		"root.yaml":     argo("root", "path: prod", "in-cluster", "argocd", ""),
		"prod/web.yaml": argo("web", "chart: web", "in-cluster", "shop", ""),
	}
	overlays = tree{
		"base/kustomization.yaml": "resources: [all.yaml]\n", "base/all.yaml": web + sidecar("*/*"),
		"prod/kustomization.yaml": "resources: [../base]\n", "dev/kustomization.yaml": "resources: [../base]\n",
	}
)

func with(base, more tree) tree {
	all := maps.Clone(base)
	maps.Copy(all, more)
	return all
}

func edit(t *testing.T, files tree) {
	t.Helper()
	for name, text := range files {
		err := os.RemoveAll(name)
		if text != "" {
			err = errors.Join(err, os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o600))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func enterRepository(t *testing.T, files tree) {
	t.Helper()
	t.Chdir(writeTree(t, files))
	cmd := exec.CommandContext(t.Context(), "git", "init", "-q")
	cmd.Env = gitenv.WithoutRepository(os.Environ())
	err := cmd.Run()
	if err != nil {
		t.Fatal(err)
	}
}

// command is one run of --update.
type command struct {
	target  string // "prod" if it is empty
	input   []string
	manager *result.Ref // of Deployment shop/web in the mesh
}

func (c command) run(t *testing.T, changes ...delivery.Change) *delivery.Update {
	t.Helper()
	target, err := delivery.NewTarget(cmp.Or(c.target, "prod"))
	if err != nil {
		t.Fatal(err)
	}
	defer target.Close()
	snap := snapshot.NewBuilder().Build()
	snap.Workloads = []snapshot.Workload{{Meta: snapshot.Meta{Kind: "Deployment", Namespace: "shop", Name: "web", ManagedBy: c.manager}}}
	repository, err := target.Open(t.Context(), delivery.Options{Mesh: snap, Input: render.Options{Filenames: c.input}})
	if err != nil {
		t.Fatal(err)
	}
	u, err := repository.Prepare(t.Context(), delivery.Batch{Changes: changes, Whole: true, Suffix: "new"})
	if err == nil {
		err = u.Write()
	}
	if err != nil {
		t.Fatal(err)
	}
	return u
}
