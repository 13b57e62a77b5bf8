package plugin_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestWhatEnvironmentsNeedFromOtherFiles(t *testing.T) {
	const pods, flux, argo, list, values = "apps/api.yaml", "east/a.yaml", "argo/a.yaml", "east/kustomization.yaml", "mesh.yaml.tftpl"
	m := outageMesh{T: t}
	workload := func(name string) string { return meshtest.Workload{Name: name}.String() }
	controller := m.object("kustomize.toolkit.fluxcd.io/v1", "Kustomization", "flux-system/apps", "path: ./prod", "prune: true")
	base := repository{
		".mesh-audit.yaml": "fail-on: [lost, unreachable]\naccepted: accepted\nenvironments: {prod: {filename: [prod]}}\n",
		"prod/all.yaml": strings.Join(slices.Sorted(maps.Values(storefront)), "") + publicRoute("shop/api", "api.example.com", "api") +
			meshtest.Object("Service", "shop/api", "selector: {app: api}", "ports: [{name: http, port: 80}]"),
		pods: workload("shop/api"), "apps/other.yaml": workload("shop/other"), "old/web.yaml": workload("shop/web"),
		flux: controller, list: "resources: [a.yaml]", "west/a.yaml": controller,
		argo: "apiVersion: argoproj.io/v1alpha1\nkind: Application\nspec: {source: {path: prod}}\n" +
			"metadata: {name: apps, finalizers: [resources-finalizer.argocd.argoproj.io]}\n",
		values: "meshConfig:\n  outboundTrafficPolicy: {mode: ALLOW_ANY}\n%{ if big ~}\nreplicaCount: 2\n%{ endif ~}\nglobal:\n  meshID: ${id}\n",
	}
	relabeled := base.with(repository{pods: strings.ReplaceAll(base[pods], "app: api", "app: other")})
	without := func(file string) repository { return repository{file: ""} }
	for name, test := range map[string]struct {
		base, edit repository
		status     int
	}{
		"relabeled pods":       {base, relabeled, noVerdict},
		"deleted pods":         {base, without(pods), noVerdict},
		"repaired labels":      {relabeled, base, passes},
		"new image":            {base, base.edited(t, pods, "image: app", "image: app2"), passes},
		"new version label":    {base, repository{pods: strings.ReplaceAll(base[pods], "version: v1", "version: v2")}, passes},
		"moved pods":           {base, repository{pods: "", "teams/api.yaml": base[pods]}, passes},
		"added pods":           {base, repository{"next/api.yaml": workload("shop/api-v2")}, passes},
		"retired version":      {base.with(repository{"next/api.yaml": workload("shop/api-v2")}), without(pods), passes},
		"unselected pods":      {base, without("apps/other.yaml"), passes},
		"copy of input's pods": {base, without("old/web.yaml"), passes},

		"deleted Kustomization":  {base, without(flux), noVerdict},
		"unlisted Kustomization": {base, repository{list: "resources: []"}, noVerdict},
		"deleted Application":    {base, without(argo), noVerdict},
		"no finalizer":           {base.edited(t, argo, "resources-finalizer", "other"), without(argo), passes},
		"no pruning":             {base.edited(t, flux, "prune: true", "prune: false"), without(flux), passes},
		"orphaning":              {base.edited(t, flux, "prune: true", "prune: true, deletionPolicy: Orphan"), without(flux), passes},
		"other path":             {base.edited(t, flux, "./prod", "./apps"), without(flux), passes},
		"root path":              {base.edited(t, flux, "./prod", "./"), without(flux), passes},
		"pruning turned off":     {base, base.edited(t, flux, "prune: true", "prune: false"), passes},
		"moved Kustomization":    {base, repository{flux: "", "east/b.yaml": controller, list: "resources: [b.yaml]"}, passes},
		"restored Kustomization": {base.with(without(flux)), base, passes},

		"istiod's values":   {base, base.edited(t, values, "ALLOW_ANY", "REGISTRY_ONLY"), noVerdict},
		"istiod's replicas": {base, base.edited(t, values, "replicaCount: 2", "replicaCount: 3"), passes},
		"another template":  {base, repository{"app.yaml.tftpl": "image: ${image}\n"}, passes},
	} {
		t.Run(name, func(t *testing.T) {
			commitAll(t, test.base, test.base.with(test.edit))
			m := outageMesh{T: t}
			if test.status == noVerdict {
				m.expect(noVerdict, "no environment reads this file", "diff", "--base", "HEAD^")
				run(t, "diff", "--base", "HEAD^", "--accept", "Intended.")
			}
			m.expect(passes, "", "diff", "--base", "HEAD^")
		})
	}
}
