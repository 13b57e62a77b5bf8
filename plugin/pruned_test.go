package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestSnapshotDoesNotRestorePrunedResources(t *testing.T) {
	flux := func(spec string) string {
		return "{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: apps, namespace: flux-system}, " +
			"spec: {path: ./apps, sourceRef: {kind: GitRepository, name: flux-system}, " + spec + "}}"
	}
	argo := func(policy string) string {
		return "{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: apps, namespace: argocd}, spec: {" +
			"source: {repoURL: 'https://git.example.com/deploy.git', path: apps}, destination: {name: in-cluster}, syncPolicy: {" + policy + "}}}"
	}
	const (
		byFlux    = "labels: {kustomize.toolkit.fluxcd.io/name: apps, kustomize.toolkit.fluxcd.io/namespace: flux-system}"
		tracking  = "annotations: {argocd.argoproj.io/tracking-id: 'apps:/Service:shop/tax'"
		byArgo    = tracking + "}"
		automated = "automated: {prune: true}"
	)
	mesh := meshtest.Namespaces("shop") + appWithService("shop/web")
	for name, c := range map[string]struct {
		deployer, metadata, moreResources string
		isPruned                          bool
	}{
		"Flux":               {flux("prune: true"), byFlux, "", true},
		"no pruning":         {flux("prune: false"), byFlux, "", false},
		"suspended":          {flux("prune: true, suspend: true"), byFlux, "", false},
		"opted out":          {flux("prune: true"), byFlux + ", annotations: {kustomize.toolkit.fluxcd.io/prune: disabled}", "", false},
		"another deployer":   {flux("prune: true"), strings.Replace(byFlux, "apps", "infra", 1), "", false},
		"no deployer":        {flux("prune: true"), "", "", false},
		"partly rendered":    {flux("prune: true"), byFlux, "'https://127.0.0.1:1/tax.yaml'", false},
		"Argo CD":            {argo(automated), byArgo, "", true},
		"manual sync":        {argo(""), byArgo, "", false},
		"automation is off":  {argo("automated: {prune: true, enabled: false}"), byArgo, "", false},
		"needs confirmation": {argo(automated), tracking + ", argocd.argoproj.io/sync-options: Prune=confirm}", "", false},
		"copied tracking ID": {argo(automated), strings.Replace(byArgo, "tax", "web", 1), "", false},
	} {
		t.Run(name, func(t *testing.T) {
			tax := "---\n{apiVersion: v1, kind: Service, metadata: {name: tax, namespace: shop, " + c.metadata + "}, " +
				"spec: {selector: {app: web}, ports: [{name: http, port: 80, targetPort: 8080}]}}\n"
			saved := savedAs(t, "mesh.snap", nil)
			stdoutOf(t, "snapshot", "-f", savedAs(t, "cluster.yaml", []byte(mesh+tax)), "-o", saved)
			commitAll(t, repository{
				"cluster/apps.yaml": c.deployer, "apps/mesh.yaml": mesh, "apps/kustomization.yaml": "resources: [mesh.yaml, " + c.moreResources + "]",
			})
			input := []string{"-f", "cluster", "--on", saved, "--allow-network=false"}
			for _, base := range []string{"--base=", "--base=HEAD"} {
				_, stdout, stderr := run(t, append([]string{"scope", "-o", "jsonpath={.mesh.services}", base}, input...)...)
				if want := map[bool]string{true: "1", false: "2"}[c.isPruned]; strings.TrimSpace(stdout) != want {
					t.Errorf("%s: got %q services, want %s\n%s", base, stdout, want, stderr)
				}
			}
			status, stdout, stderr := run(t, append([]string{"diff", "--base=HEAD"}, input...)...)
			if status != 0 {
				t.Errorf("the earlier deletion is not part of the change, but the exit code is %d:\n%s%s", status, stdout, stderr)
			}
		})
	}
}
