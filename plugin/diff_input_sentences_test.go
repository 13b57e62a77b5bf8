package plugin_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// reportOfCommits returns the default report for the last of some revisions, with its warnings, on one line.
func reportOfCommits(t *testing.T, revisions ...repository) string {
	t.Helper()
	commitAll(t, revisions...)
	_, stdout, stderr := run(t, "diff", "--base", "HEAD^", "-f", ".", "-R", "--fail-on", "lost", "--allow-network=false")
	return strings.Join(strings.Fields(stdout+stderr), " ")
}

// cartWith returns the workload shop/cart and its Service.
func cartWith(apiVersion, kind, fields string) string {
	return customResource(apiVersion, kind, "shop/cart", fields+", selector: {matchLabels: {app: cart}}, "+
		"template: {metadata: {labels: {app: cart}}, spec: {containers: [{name: app, image: app}]}}") +
		meshtest.Object("Service", "shop/cart", "selector: {app: cart}, ports: [{name: http, port: 80}]")
}

// Kubernetes disables the HPA of a workload with zero replicas. KEDA starts such a workload.
func TestZeroReplicasDisableAnAutoscaler(t *testing.T) {
	scaler := func(apiVersion, kind, target, limits string) string {
		return customResource(apiVersion, kind, "shop/cart", "scaleTargetRef: {kind: "+target+", name: cart}, "+limits)
	}
	hpa := func(target string) string {
		return scaler("autoscaling/v2", "HorizontalPodAutoscaler", target, "minReplicas: 2, maxReplicas: 5")
	}
	keda := scaler("keda.sh/v1alpha1", "ScaledObject", "Deployment", "minReplicaCount: 2, maxReplicaCount: 5, triggers: [{type: cpu}]")
	for name, c := range map[string]struct {
		apiVersion, kind, controllers string
		status                        int
		isOnlyOverlaid                bool
	}{
		"Deployment": {"apps/v1", "Deployment", hpa("Deployment"), 1, false},
		"Rollout":    {"argoproj.io/v1alpha1", "Rollout", hpa("Rollout"), 1, false},
		"KEDA":       {"apps/v1", "Deployment", keda, 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			mesh := func(replicas int) string {
				return openMesh + cartWith(c.apiVersion, c.kind, fmt.Sprint("replicas: ", replicas)) + c.controllers
			}
			if status, report := diffManifests(t, mesh(2), mesh(0)); status != c.status && !c.isOnlyOverlaid {
				t.Errorf("exit status %d, want %d\n%s", status, c.status, report)
			}
			saved := filepath.Join(t.TempDir(), "mesh.snap")
			stdoutOf(t, "snapshot", "-f", manifestFile(t, mesh(2)), "-o", saved)
			if status, report, _ := run(t, "diff", "--base", saved, "-f", manifestFile(t, mesh(0)), "--fail-on", "lost"); status != c.status {
				t.Errorf("on a snapshot: exit status %d, want %d\n%s", status, c.status, report)
			}
		})
	}
}

func TestFlaggerRunsAPrimaryForZeroReplicas(t *testing.T) {
	canary := customResource("flagger.app/v1beta1", "Canary", "shop/cart", "targetRef: {kind: Deployment, name: cart}, service: {port: 80}")
	mesh := manifestFile(t, openMesh+cartWith("apps/v1", "Deployment", "replicas: 0")+canary)
	if status, report, _ := run(t, "explain", "shop/web", "http://cart.shop/", "-f", mesh); status != 0 {
		t.Errorf("exit status %d, want 0\n%s", status, report)
	}
	running := openMesh + cartWith("apps/v1", "Deployment", "replicas: 2") + canary
	if status, report := diffManifests(t, running, openMesh+cartWith("apps/v1", "Deployment", "replicas: 0")+canary); status != 0 {
		t.Errorf("diff: exit status %d, want 0\n%s", status, report)
	}
}

func TestReplacedWorkloadAwaitsNoRestart(t *testing.T) {
	deployment := openMesh + cartWith("apps/v1", "Deployment", "replicas: 2")
	rollout := openMesh + cartWith("argoproj.io/v1alpha1", "Rollout", "replicas: 2")
	for _, change := range [][2]string{{deployment, rollout}, {rollout, deployment}} {
		_, report := diffManifests(t, change[0], change[1])
		expectText(t, report, `No new failures`, `!restart`)
	}
}

func TestRolloutWithRouteInAnotherNamespace(t *testing.T) {
	mesh := openMesh + meshtest.Object("VirtualService", "ops/site", "hosts: [cart.shop.svc.cluster.local]",
		"http: [{route: [{destination: {host: cart.shop.svc.cluster.local}}]}]")
	for name, want := range map[string]string{"site": `use the name site\.ops`, "site.ops": `!use the name`, "other": `!use the name`} {
		strategy := "strategy: {canary: {trafficRouting: {istio: {virtualService: {name: " + name + "}}}}}"
		_, report := diffManifests(t, mesh+cartWith("apps/v1", "Deployment", "replicas: 1"),
			mesh+cartWith("argoproj.io/v1alpha1", "Rollout", strategy))
		expectText(t, strings.Join(strings.Fields(report), " "), want)
	}
}

// A route at a gateway adds nothing to a sidecar. A new operator resource can add a Service.
func TestRouteToAssumedServiceGrowsNoSidecar(t *testing.T) {
	mesh := openMesh + gatewayWithHosts("LoadBalancer", "'*'")
	search := customResource("search.example.com/v1", "Index", "data/search", "shards: 1")
	route := routeFromOutside("data/search", "search.example.com", "search-api")
	for before, wantsGrowth := range map[string]bool{mesh + search: false, mesh: true} {
		var d result.Diff
		_, report, _ := run(t, "diff", manifestFile(t, before), manifestFile(t, mesh+search+route), "-o", "json")
		if err := json.Unmarshal([]byte(report), &d); err != nil {
			t.Fatal(err)
		}
		grown := 0
		for _, g := range d.Groups {
			if g.HeadBytes.Total > g.BaseBytes.Total {
				grown += len(g.Proxies)
			}
		}
		if grown == 0 || grown > 1 != wantsGrowth {
			t.Errorf("new operator resource: %t, but %d proxies grow", wantsGrowth, grown)
		}
	}
	named := openMesh + gatewayWithHosts("LoadBalancer", "'*.example.com'") + search
	expectText(t, commentFor(t, named, named+route), `Added search\.example\.com:80 on 1 proxy \(ops/ingress\)`)
}

func TestSentencesAboutCharts(t *testing.T) {
	const template = "apiVersion: v1\nkind: Service\nmetadata:\n  name: cart\n  labels: {team: a, team: b}\n" +
		"spec: {ports: [{name: http, port: 80}], selector: {app: {{ .Values.app }}}}\n"
	base := chartWith("app: web\n", template).with(repository{"mesh.yaml": openMesh, "release.yaml": localRelease("shop/cart", "")})

	t.Run("warning that the edit did not cause", func(t *testing.T) {
		report := reportOfCommits(t, base, base.with(repository{"chart/values.yaml": "app: cart\n"}))
		expectText(t, report, `templates/all\.yaml:\d+: warning: [^:]*: key "team" is repeated`, `!values\.yaml:\d+: warning`, `!on line`)
	})
	t.Run("missing subchart", func(t *testing.T) {
		const metadata = "{apiVersion: v2, name: chart, version: 1.0.0, " +
			"dependencies: [{name: cache, version: %s, repository: 'https://charts.example.com'}]}"
		report := reportOfCommits(t, base.with(repository{"chart/Chart.yaml": fmt.Sprintf(metadata, "1.0.0")}),
			base.with(repository{"chart/Chart.yaml": fmt.Sprintf(metadata, "2.0.0")}))
		expectText(t, report, `its subchart cache was not rendered`, `!its Helm chart was not rendered`, `!depends on this Helm release`)
	})
	t.Run("template error in another release", func(t *testing.T) {
		const absent = "{kind: ConfigMap, name: absent}"
		before := chartWith("{}", "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: {{ .Release.Name }}}\n").with(repository{
			"mesh.yaml": openMesh,
			"release.yaml": localRelease("shop/off", absent) +
				strings.Replace(localRelease("shop/site", absent), "valuesFrom:", "values: {gateway: ops/public}, valuesFrom:", 1),
		})
		route := "{{ if .Values.gateway }}\n" + routeFromOutside("shop/site", `{{ index (split "/" .Values.gateway) 1 }}`, "web") + "{{ end }}"
		report := reportOfCommits(t, before, before.with(repository{"chart/templates/route.yaml": route}))
		expectText(t, report, `INCOMPLETE: cannot render chart`, `!not rendered without the values`)
	})
	t.Run("default values of a moved chart", func(t *testing.T) {
		const release = "{name: cart, namespace: shop, chart: ./chart, values: [{app: web}]}"
		before := base.with(repository{"release.yaml": "", settingsFile: oneEnvironment("filename: [mesh.yaml], releases: [" + release + "]")})
		after := repository{}
		for name, content := range before {
			after[strings.Replace(name, "chart/", "moved/", 1)] = content
		}
		commitAll(t, before, after)
		_, report, _ := run(t, "diff", "--base", "HEAD^")
		expectText(t, strings.Join(strings.Fields(report), " "), `INCOMPLETE`, `!uses this values file`)
	})
}

// The deletion of the Service broke the build, so it reaches the cluster only with the repair.
func TestRepairStatesThatItIncludesEarlierEdits(t *testing.T) {
	valid := repository{
		"kustomization.yaml": "resources: [mesh.yaml, cart.yaml]\n", "mesh.yaml": openMesh, "cart.yaml": httpApplication("shop/cart"),
	}
	broken := valid.with(repository{"cart.yaml": "", "kustomization.yaml": "resources: [mesh.yaml, wiki.yaml]\n"})
	report := reportOfCommits(t, valid, broken, broken.with(repository{"wiki.yaml": httpApplication("shop/wiki")}))
	expectText(t, report, `Service shop/cart removed`,
		`an error that involves wiki\.yaml.* includes their edits since then`, `!change repairs`)
}

func TestAssumedTokenCoversOnlySomeRequests(t *testing.T) {
	mesh := openMesh + stockPolicy("{from: [{source: {requestPrincipals: ['*']}}]}", "{to: [{operation: {paths: [/healthz]}}]}")
	route := meshtest.Object("VirtualService", "data/stock", "hosts: [stock], http: [{timeout: 5s, route: [{destination: {host: stock}}]}]")
	_, report := diffManifests(t, mesh, mesh+route)
	expectText(t, strings.Join(strings.Fields(report), " "), `a JWT for some requests to stock\S+, but no analyzed RequestAuthentication`)
}

// Only the gateway's Kustomization has postBuild, and its ConfigMap is not in the input.
func TestVariableHasOnePlaceholder(t *testing.T) {
	base := repository{
		"cluster/all.yaml": fluxPath("apps", "") + fluxPath("edge", ", postBuild: {substituteFrom: [{kind: ConfigMap, name: site}]}"),
		"edge/edge.yaml":   gatewayWithHosts("LoadBalancer", "'*.${DOMAIN}'"),
		"apps/mesh.yaml":   openMesh + routeFromOutside("shop/site", "'www.${DOMAIN}'", "web"),
	}
	commitAll(t, base, base.with(repository{"apps/route.yaml": routeFromOutside("data/stock", "'stock.${DOMAIN}'", "stock")}))
	_, report, _ := run(t, "diff", "--base", "HEAD^", "-f", "cluster")
	expectText(t, report, `stock\.var-domain\.invalid`)
}

func fluxPath(name, fields string) string {
	return customResource("kustomize.toolkit.fluxcd.io/v1", "Kustomization", "flux-system/"+name,
		"path: ./"+name+", sourceRef: {kind: GitRepository, name: flux-system}"+fields)
}

func TestFailedBuildDoesNotShowThatAFileIsUnread(t *testing.T) {
	base := repository{
		settingsFile: oneEnvironment("filename: [cluster]"), "cluster/all.yaml": openMesh + fluxPath("apps", ""),
		"apps/kustomization.yaml": "resources: [wiki.yaml]\n", "apps/wiki.yaml": httpApplication("shop/wiki"),
	}
	unlisted := base.with(repository{"apps/site.yaml": fluxPath("site", ""), "site/policy.yaml": allowOnly("shop/web", "*")})
	broken := unlisted.with(repository{"apps/kustomization.yaml": "resources: [wiki.yaml, site.yaml, missing.yaml]\n"})
	for want, head := range map[string]repository{`no environment reads`: unlisted, `!no environment`: broken} {
		commitAll(t, base, head)
		status, report, _ := run(t, "diff", "--base", "HEAD^", "--fail-on", "lost")
		if status != 3 {
			t.Errorf("exit status %d, want 3", status)
		}
		expectText(t, strings.Join(strings.Fields(report), " "), want)
	}
}

func TestCommandWithHiddenVariables(t *testing.T) {
	base := storefront.with(repository{"route.yaml": publicRoute("shop/web", "www.${DOMAIN}", "web")})
	commitAll(t, base, base.with(repository{"route.yaml": ""}))
	check := []string{"diff", "--base", "HEAD^", "-f", ".", "--fail-on", "lost", "--accepted", "accepted", "--var"}
	_, report, _ := run(t, append(check, "DOMAIN=example.com")...)
	expectText(t, report, `# Replace each VALUE with the value that the check uses\.\n +kubectl`, `DOMAIN=VALUE`)
	status, files, problem := run(t, append(check, "DOMAIN=VALUE", "--accept", "Retired")...)
	if status != 2 || files != "" || !strings.Contains(problem, "replace VALUE") {
		t.Errorf("as printed: exit status %d, want 2\n%s%s", status, files, problem)
	}
}

func TestErrorWithOtherValuesCitesTheTemplate(t *testing.T) {
	const template = "chart/templates/all.yaml"
	base := storefront.with(chartWith("{public: false}", "{{ if .Values.public }}\n"+storefront["route.yaml"]+"{{ end }}")).
		with(repository{"route.yaml": "", "chart/values-prod.yaml": "{public: true}"})
	report := reportOfCommits(t, base, base.edited(t, template, "timeout: 10s", "timeout: [10s]"))
	expectText(t, report, `with the Helm values in chart/values-prod\.yaml`, `Cause: chart/templates/all\.yaml`, `Next: Correct this error\.`)
	report = reportOfCommits(t, base, base.with(repository{"chart/values-prod.yaml": "{public: true"}))
	expectText(t, report, `Cause: chart/values-prod\.yaml`)
	report = reportOfCommits(t, base, base.edited(t, template, "number: 80", "number: 81"))
	expectText(t, report, `with the Helm values in chart/values-prod\.yaml`, `!Correct this error`)
}

// Without the build, the base lacks the policy, and has the release wiki in another namespace.
func TestFailedBaseBuildShowsNoEdit(t *testing.T) {
	repaired := storefront.with(repository{
		"flux.yaml": fluxPath("apps", ""), "apps/kustomization.yaml": "resources: [docs.yaml, deny.yaml]",
		"apps/docs.yaml": fluxPath("docs", ", targetNamespace: docs"), "docs/wiki.yaml": remoteRelease("default/wiki", "{}"),
		"apps/deny.yaml":  meshtest.Object("NetworkPolicy", "docs/deny", "podSelector: {}"),
		"search.yaml":     remoteRelease("docs/search", "{}"),
		"wiki-route.yaml": publicRoute("docs/wiki", "wiki.example.com", "wiki"),
	})
	t.Chdir(t.TempDir())
	repaired.edited(t, "apps/kustomization.yaml", "]", ", absent.yaml]").write(t, "old")
	repaired.edited(t, "search.yaml", "1.0.0", "2.0.0").write(t, "new")
	_, report, _ := run(t, "diff", "old", "new", "-R", "--fail-on", "lost", "--allow-network=false", "--all")
	expectText(t, oneLine(report), `this policy might have changed`, `!this policy changed`,
		`Release wiki might have changed[^.]*depends on Service wiki`, `!Release search [^.]*depends on Service wiki`)

	withoutWiki := repaired.with(repository{"docs/wiki.yaml": meshtest.Namespaces("docs")})
	withoutWiki.write(t, "removed")
	withoutWiki.edited(t, "apps/kustomization.yaml", "]", ", absent.yaml]").
		with(repository{"wiki.yaml": remoteRelease("docs/wiki", "{}")}).write(t, "deployed")
	_, report, _ = run(t, "diff", "deployed", "removed", "-R", "--fail-on", "lost", "--allow-network=false", "--all")
	expectText(t, oneLine(report), `Release wiki might have changed[^.]*depends on Service wiki`)
}

func TestRevertOfATemplateError(t *testing.T) {
	const template = "chart/templates/all.yaml"
	valid := storefront.with(chartWith("{}", storefront["route.yaml"])).with(repository{
		"route.yaml": "", settingsFile: "environments: {" +
			"prod: {filename: [edge.yaml, shop.yaml], releases: [{name: site, namespace: shop, chart: ./chart}]}, " +
			"test: {filename: [edge.yaml, shop.yaml], releases: [{name: site, namespace: shop, chart: ./chart}]}}",
	})
	broken := valid.edited(t, template, "timeout: 10s", "timeout: [10s]")
	older := valid.edited(t, template, "www.", "old.")
	commitAll(t, older, valid, broken, valid)
	status, report, _ := run(t, "diff", "--base", "HEAD^", "--fail-on", "lost")
	if status != passes {
		t.Errorf("exit status %d\n%s", status, report)
	}
	expectText(t, oneLine(report), `starts from the state of the affected files before commit`, `!becomes reachable`)
}

func TestRemovedHostFailsForEveryWorkload(t *testing.T) {
	comment := commentFor(t, openMesh+appWithService("shop/wiki"), openMesh+appWithService("data/wiki"))
	expectText(t, comment, `requests to wiki\.shop`, `!every workload except`)
}

func TestDefaultReplicaCountIsNotQuoted(t *testing.T) {
	stopped := openMesh + cartWith("apps/v1", "Deployment", "replicas: 0")
	expectText(t, commentFor(t, openMesh+cartWith("apps/v1", "Deployment", "paused: false"), stopped), `spec\.replicas is now 0`, `!1 -> 0`)
	expectText(t, commentFor(t, openMesh+cartWith("apps/v1", "Deployment", "replicas: 3"), stopped), `spec\.replicas: 3 -> 0`)
}
