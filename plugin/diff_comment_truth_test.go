package plugin_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// commentFor returns the Markdown report of a change, without its escapes.
func commentFor(t *testing.T, before, after string, args ...string) string {
	t.Helper()
	_, comment := diffManifests(t, before, after, append(args, "-o", "markdown")...)
	return unescaped.Replace(comment)
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// siteWith routes a host to shop/web, apart from the requests that some matches send to data/stock.
func siteWith(host string, matches ...string) string {
	var routes string
	for _, match := range matches {
		routes += "{match: [" + match + "], route: [{destination: {host: stock.data.svc.cluster.local}}]}, "
	}
	return strings.Replace(routeFromOutside("shop/site", host, "web"), "http: [", "http: ["+routes, 1)
}

func TestRouteFromOutsideNamesOnlyItsAddresses(t *testing.T) {
	const wildcard, oneHost = "'*.example.com'", `{headers: {":authority": {exact: stock.example.com}}}`
	runRiskCases(t, openMesh+gatewayWithHosts("LoadBalancer", "'*'"), map[string]riskCase{
		"host below a wildcard": {siteWith(wildcard), siteWith(wildcard, oneHost), `token, at stock\.example\.com\.$`},
		"path of a wildcard":    {siteWith(wildcard), siteWith(wildcard, "{uri: {prefix: /stock}}"), `token, at \*\.example\.com/stock\.$`},
		"path of any host":      {siteWith("'*'"), siteWith("'*'", "{uri: {prefix: /stock}}"), `at the gateway's address for /stock\.$`},
	})
}

func TestIngressToAnUnknownBackend(t *testing.T) {
	chart := func(namespace string) string {
		return customResource("argoproj.io/v1alpha1", "Application", "argocd/console",
			"source: {repoURL: 'https://charts.example.com', chart: console, targetRevision: 1.0.0}, "+
				"destination: {server: 'https://kubernetes.default.svc', namespace: "+namespace+"}")
	}
	ingress := func(namespace string) string {
		return customResource("networking.k8s.io/v1", "Ingress", namespace+"/console", "ingressClassName: nginx, "+
			"rules: [{host: console.example.com, http: {paths: [{path: /, pathType: Prefix, "+
			"backend: {service: {name: console, port: {number: 80}}}}]}}]")
	}
	remote, route := chart("data"), ingress("data")
	service := meshtest.Object("Service", "data/console", "selector: {app: console}, ports: [{name: http, port: 80}]")
	plain := "---\napiVersion: v1\nkind: Namespace\nmetadata: {name: tools}\n" + chart("tools")
	const open = ` becomes reachable .* its workload, which is not in the input, requires one, at console\.example\.com\.$`
	runRiskCases(t, openMesh, map[string]riskCase{
		"Service in another chart": {remote, remote + route, `^data/console, if it exists,` + open},
		"pods in another chart":    {remote + service, remote + service + route, `^data/console` + open},
		"its manifests are added":  {remote + route, remote + route + httpApplication("data/console"), ""},
		"outside the mesh":         {plain, plain + ingress("tools"), ""},
	})
}

func TestOutageNamesEachPath(t *testing.T) {
	mesh := openMesh + gatewayWithHosts("LoadBalancer", "'*'")
	paths := []string{"{uri: {prefix: /items}}", "{uri: {prefix: /stock}}"}
	anyHost := mesh + siteWith("'*'", paths[1])
	expectText(t, commentFor(t, anyHost, anyHost+stockPolicy()),
		`BREAKING: requests to the catch-all host at /stock `)

	twoPaths := meshtest.Object("VirtualService", "data/stock", "hosts: [stock.example.com], gateways: [ops/public]",
		"http: [{match: ["+strings.Join(paths, ", ")+"], route: [{destination: {host: stock}}]}]")
	expectText(t, commentFor(t, mesh+twoPaths, mesh), `BREAKING: requests to stock.example.com/items, stock.example.com/stock \(`)
}

func TestCatchAllHostIsNamed(t *testing.T) {
	mesh := openMesh + gatewayWithHosts("LoadBalancer", "'*'")
	routed := siteWith("'*'", "{uri: {prefix: /stock}}")
	expectText(t, commentFor(t, mesh+routed, mesh+siteWith("'*'")), `requests for /stock on the catch-all host now reach`, `!unknown\.invalid`)

	broken := strings.Replace(routed, "stock.data.svc.cluster.local", "stock.data.svc.cluster.local, subset: v9", 1)
	expectText(t, commentFor(t, mesh+broken, mesh+routed), `external clients now succeed for the catch-all host at /stock`)
}

func TestHeadlineNamesNoExampleClient(t *testing.T) {
	route := strings.Replace(routeFromOutside("data/stock", "stock.example.com", "stock"), "[ops/public]", "[ops/public, mesh]", 1)
	mesh := openMesh + gatewayWithHosts("LoadBalancer", "'*'")
	broken := strings.Replace(route, "{host: stock}", "{host: stock, subset: v9}", 1)
	expectText(t, commentFor(t, mesh+route, mesh+broken), `requests to stock.example.com \(via a gateway\)`)
}

func TestDeniedPathThatAPortAvoids(t *testing.T) {
	for _, serviceType := range []string{"LoadBalancer", "ClusterIP"} {
		mesh := openMesh + gatewayWithHosts(serviceType, "'*'") + routeFromOutside("data/stock", "stock.example.com", "stock")
		for hosts, isAvoidable := range map[string]bool{"stock.example.com": true, "stock.example.com, 'stock.example.com:*'": false} {
			after := mesh + meshtest.Object("AuthorizationPolicy", "ops/admin", "action: DENY",
				"rules: [{to: [{operation: {hosts: ["+hosts+"], paths: ['/admin*']}}]}]")
			status, _, _ := run(t, "explain", "ops/ingress", "http://stock.example.com/admin", "-H", "Host: stock.example.com:80",
				"-f", manifestFile(t, after))
			comment := commentFor(t, mesh, after)
			listsPort := strings.Contains(comment, "except /admin*; stock.example.com:80")
			warns := strings.Contains(comment, "has a policy that external clients avoid")
			if isAvoidable != (status == 0) || listsPort != isAvoidable || warns != (isAvoidable && serviceType == "LoadBalancer") {
				t.Errorf("%s with hosts %s: explain exits with %d\n%s", serviceType, hosts, status, comment)
			}
		}
	}
}

func TestMisnamedGatewayOfEitherAPI(t *testing.T) {
	const hint = `Gateway edge/main is not in the input, but Gateway ops/public accepts stock\.example\.com`
	listener := func(fields string) string {
		return openMesh + customResource("gateway.networking.k8s.io/v1", "Gateway", "ops/public",
			"gatewayClassName: istio, listeners: [{name: http, port: 80, protocol: HTTP, "+fields+"}]")
	}
	route := customResource("gateway.networking.k8s.io/v1", "HTTPRoute", "data/stock",
		"parentRefs: [{name: main, namespace: edge}], hostnames: [stock.example.com], rules: [{backendRefs: [{name: stock, port: 80}]}]")
	const fromAll = ", allowedRoutes: {namespaces: {from: All}}"
	for fields, want := range map[string]string{
		"hostname: '*.example.com'" + fromAll: hint,
		"hostname: '*.example.org'" + fromAll: "!" + hint,
		"hostname: '*.example.com'":           "!" + hint,
	} {
		expectText(t, commentFor(t, listener(fields), listener(fields)+route), want)
	}
	accepting := listener("hostname: '*.example.com'" + fromAll)
	toBoth := strings.Replace(route, "parentRefs: [", "parentRefs: [{name: public, namespace: ops}, ", 1)
	expectText(t, commentFor(t, accepting+route, accepting+toBoth, "--all"), "!"+hint)

	mesh := openMesh + gatewayWithHosts("LoadBalancer", "'*.example.com'")
	corrected := routeFromOutside("data/stock", "stock.example.com", "stock")
	misnamed := strings.Replace(corrected, "ops/public", "edge/main", 1)
	expectText(t, commentFor(t, mesh+corrected, mesh+misnamed, "--all"), hint)
	expectText(t, commentFor(t, mesh+misnamed, mesh+corrected, "--all"), "!"+hint)
}

func fluxKustomization(name, fields string) string {
	return customResource("kustomize.toolkit.fluxcd.io/v1", "Kustomization", "flux-system/"+name,
		"path: ./"+name+", sourceRef: {kind: GitRepository, name: flux-system}"+fields)
}

// A mutating webhook can add postBuild to every Kustomization.
func TestVariableWithoutPostBuild(t *testing.T) {
	base := repository{
		"cluster/apps.yaml": fluxKustomization("apps", ""),
		"apps/mesh.yaml":    openMesh + gatewayWithHosts("LoadBalancer", "'*.${DOMAIN}'"),
	}
	commitAll(t, base, base.with(repository{"apps/route.yaml": routeFromOutside("data/stock", "'stock.${DOMAIN}'", "stock")}))
	_, report, _ := run(t, "diff", "--base", "HEAD^", "-f", "cluster", "--var", "DOMAIN=example.com")
	expectText(t, oneLine(report), `at stock\.example\.com`, `!\.invalid`)
}

func TestRemovedPostBuildChangesAHost(t *testing.T) {
	const postBuild = ", postBuild: {substituteFrom: [{kind: ConfigMap, name: site}]}"
	others := fluxPath("edge", postBuild) + fluxPath("other", "")
	base := repository{
		"cluster/all.yaml": others + fluxPath("apps", postBuild),
		"edge/edge.yaml":   openMesh + gatewayWithHosts("LoadBalancer", "'*.${DOMAIN}'"),
		"other/site.yaml":  routeFromOutside("shop/site", "'www.${DOMAIN}'", "web"),
		"apps/stock.yaml":  routeFromOutside("data/stock", "'stock.${DOMAIN}'", "stock"),
	}
	commitAll(t, base, base.with(repository{"cluster/all.yaml": others + fluxPath("apps", "")}))
	for _, variables := range [][]string{nil, {"--var", "DOMAIN=example.com"}} {
		args := append([]string{"diff", "--base", "HEAD^", "-f", "cluster", "--fail-on", "lost"}, variables...)
		if status, report, _ := run(t, args...); status != 1 {
			t.Errorf("%v: exit status %d, want 1\n%s", variables, status, report)
		}
	}
}

// The base shows that something other than postBuild substitutes the variable.
func TestManifestThatFluxAdoptsKeepsItsHost(t *testing.T) {
	base := repository{
		"cluster/all.yaml": fluxPath("edge", ""),
		"edge/edge.yaml":   openMesh + gatewayWithHosts("LoadBalancer", "'*.${DOMAIN}'"),
		"apps/stock.yaml":  routeFromOutside("data/stock", "'stock.${DOMAIN}'", "stock"),
	}
	commitAll(t, base, base.with(repository{"cluster/all.yaml": fluxPath("edge", "") + fluxPath("apps", "")}))
	status, report, _ := run(t, "diff", "--base", "HEAD^", "-f", ".", "-R", "--var", "DOMAIN=example.com", "--fail-on", "lost")
	if status != 0 {
		t.Errorf("exit status %d, want 0\n%s", status, report)
	}
}

func TestFailingDefaultRouteIsNotTheWholeHost(t *testing.T) {
	mesh := openMesh + gatewayWithHosts("LoadBalancer", "'*'")
	for want, site := range map[string]string{
		`requests to shop\.example\.com apart from some paths \(via`: siteWith("shop.example.com", "{uri: {prefix: /stock}}"),
		`requests to shop\.example\.com \(via`:                       siteWith("shop.example.com"),
	} {
		expectText(t, commentFor(t, mesh+site, mesh+withBrokenDefault(site), "--fail-on", "lost"), want)
	}
}

func withBrokenDefault(site string) string {
	return strings.Replace(site, "host: web", "subset: v2, host: web", 1)
}

func TestSparedPathMustWorkForEveryOrdinaryClient(t *testing.T) {
	mesh := openMesh + gatewayWithHosts("LoadBalancer", "'*'")
	redirect := strings.Replace(siteWith("shop.example.com"), "http: [", "http: [{match: [{uri: {prefix: /old}}], redirect: {uri: /}}, ", 1)
	for _, site := range []string{redirect, siteWith("shop.example.com", "{uri: {prefix: /stock}, headers: {x-debug: {exact: 'on'}}}")} {
		expectText(t, commentFor(t, mesh+site, mesh+withBrokenDefault(site), "--fail-on", "lost"), `requests to shop\.example\.com \(via`)
	}

	mesh = meshtest.Namespaces("books") + bookService("desk", "localhost") + bookService("shelf", "localhost") +
		bookService("clerk", "desk.books") +
		strings.Replace(bookService("guest", "desk.books"), "spec: {containers", "spec: {serviceAccountName: guest, containers", 1)
	route := deskRoute("{match: [{uri: {prefix: /shelf}}], route: [{destination: {host: shelf}}]}, {route: [{destination: {host: desk}}]}")
	broken := strings.Replace(route, "host: desk", "subset: v2, host: desk", 1)
	deny := meshtest.Object("AuthorizationPolicy", "books/shelf", "selector: {matchLabels: {app: shelf}}, action: DENY",
		"rules: [{from: [{source: {principals: [cluster.local/ns/books/sa/guest]}}]}]")
	expectText(t, commentFor(t, mesh+route, mesh+broken), `desk\.books apart from some paths \(used by books/clerk, books/guest`)
	expectText(t, commentFor(t, mesh+deny+route, mesh+deny+broken), `desk\.books \(used by books/clerk, books/guest`)
}

func TestClientAtZeroReplicasIsMarked(t *testing.T) {
	client := func(name string, replicas int) string {
		return customResource("apps/v1", "Deployment", "books/"+name, fmt.Sprintf("replicas: %d, selector: {matchLabels: {app: %s}}, "+
			"template: {metadata: {labels: {app: %[2]s}}, spec: {containers: [{name: app, image: app, "+
			"env: [{name: URL, value: 'http://shelf.books'}]}]}}", replicas, name))
	}
	mesh := meshtest.Namespaces("books") + client("archive", 0) + client("desk", 1)
	comment := commentFor(t, mesh+bookService("shelf", "localhost"), mesh, "--fail-on", "lost")
	expectText(t, comment, `\(used by books/desk, books/archive at 0 replicas\)`)
}

func TestEditedChartFileCitesItsTemplate(t *testing.T) {
	const template = "apiVersion: v1\nkind: Service\nmetadata: {name: cart, namespace: shop}\n" +
		"spec: {ports: [{name: http, port: {{ .Files.Get \"port.txt\" }}}], selector: {app: web}}\n---\n"
	base := chartWith("", template+openMesh).with(repository{"chart/port.txt": "80"})
	report := reportOfCommits(t, base, base.with(repository{"chart/port.txt": "81"}))
	expectText(t, report, `Service shop/cart changed \(chart/templates/all\.yaml`, `!Chart\.yaml`)

	base["chart/templates/all.yaml"] = strings.Replace(template, `.Files.Get "port.txt"`, ".Chart.AppVersion", 1) + openMesh
	base["chart/Chart.yaml"] = "{apiVersion: v2, name: chart, version: 1.0.0, appVersion: '80'}"
	report = reportOfCommits(t, base, base.with(repository{"chart/Chart.yaml": strings.Replace(base["chart/Chart.yaml"], "80", "81", 1)}))
	expectText(t, report, `Service shop/cart changed \(chart/Chart\.yaml`)
}

func TestDenialOmitsASynthesizedAddress(t *testing.T) {
	policy := meshtest.Object("AuthorizationPolicy", "data/office", "rules: [{from: [{source: {ipBlocks: [192.168.0.0/16]}}]}]")
	expectText(t, commentFor(t, openMesh, openMesh+policy), `source\.ip is "POD-IP"`, `!10\.244\.`)
}

func TestLongErrorKeepsItsFinding(t *testing.T) {
	base := repository{"chart/Chart.yaml": "apiVersion: v2\nname: app\nversion: 1.0.0\n", "chart/templates/mesh.yaml": openMesh}
	commitAll(t, base, base.with(repository{"chart/templates/check.yaml": `{{ fail (repeat 200 "it is wrong; ") }}`}))
	_, comment, _ := run(t, "diff", "--base", "HEAD^", "-f", "chart", "--fail-on", "lost", "-o", "markdown")
	expectText(t, unescaped.Replace(comment), `INCOMPLETE:.*it is wrong.*--all has the rest`, `Next:`)
}

func TestManyPathsAreNotListed(t *testing.T) {
	policy := meshtest.Object("AuthorizationPolicy", "data/hidden", "action: DENY",
		"rules: [{to: [{operation: {ports: ['80', '8080'], paths: [/a, /b, /c, /d, /e, /f]}}]}]")
	mesh := openMesh + gatewayWithHosts("LoadBalancer", "'*'") + routeFromOutside("data/stock", "stock.example.com", "stock")
	headline, _, _ := strings.Cut(commentFor(t, mesh, mesh+policy, "--fail-on", "lost"), "Cause")
	expectText(t, headline, `BREAKING`, `!example\.com/`)
}

// explain assumes ambient mode for such a namespace, so diff must too.
func TestAddedNamespaceIsAssumedInAmbientMode(t *testing.T) {
	mesh := "{apiVersion: v1, kind: Namespace, metadata: {name: data, labels: {istio.io/dataplane-mode: ambient}}}\n---\n" +
		httpApplication("data/stock")
	added := httpApplication("reports/daily") + meshtest.Object("PeerAuthentication", "reports/default", "mtls: {mode: STRICT}")
	_, report := diffManifests(t, mesh, mesh+added, "--all")
	expectText(t, oneLine(report), `Namespace reports.* assumed to have the labels istio\.io/dataplane-mode=ambient`)
}

func TestOneErrorIsOneFinding(t *testing.T) {
	t.Run("source that fails to build", func(t *testing.T) {
		base := repository{
			"cluster/apps.yaml":       fluxKustomization("apps", ""),
			"cluster/mesh.yaml":       openMesh + gatewayWithHosts("LoadBalancer", "'*'") + routeFromOutside("data/a", "a.example.com", "console"),
			"apps/kustomization.yaml": "resources: [console.yaml]\n",
			"apps/console.yaml":       httpApplication("data/console"),
		}
		broken := base.with(repository{"apps/kustomization.yaml": "resources: [console.yaml, missing.yaml]\n"})
		commitAll(t, broken, broken.with(repository{"apps/console.yaml": httpApplication("data/console") + httpApplication("data/more")}))
		_, report, _ := run(t, "diff", "--base", "HEAD^", "-f", "cluster", "--fail-on", "lost")
		expectText(t, oneLine(report), `INCOMPLETE: .*missing\.yaml`, `!external manifest source`)
	})
	t.Run("resource that stays invalid", func(t *testing.T) {
		entry := func(address string) string {
			return openMesh + meshtest.Object("ServiceEntry", "shop/db", "hosts: [db.example], addresses: ["+address+"]",
				"ports: [{number: 5432, name: tcp, protocol: TCP}]")
		}
		expectText(t, commentFor(t, entry("one.internal"), entry("two.internal")), `two\.internal`, `!before the change`)
	})
}

func TestEditedPluginOptionsAreNamed(t *testing.T) {
	application := func(values string) string {
		return customResource("argoproj.io/v1alpha1", "Application", "argocd/policies",
			"source: {repoURL: 'https://charts.example.com', chart: raw, targetRevision: 1.0.0, "+
				"plugin: {env: [{name: HELM_VALUES, value: '"+values+"'}]}}, destination: {server: 'https://kubernetes.default.svc', namespace: data}")
	}
	before := application("open: true")
	runRiskCases(t, openMesh, map[string]riskCase{
		"edited":    {before, application("open: false"), `options of the Argo CD plugin were added or changed`},
		"unchanged": {before, before + httpApplication("ops/new"), ""},
	})
}

func TestReasonForNoRepairStaysWithItsFinding(t *testing.T) {
	deny := meshtest.Object("AuthorizationPolicy", "books/vault", "selector: {matchLabels: {app: vault}}, action: DENY, rules: [{}]")
	mesh := meshtest.Namespaces("books") + bookService("vault", "localhost") + deny + bookService("desk", "shelf.books")
	before := mesh + bookService("shelf", "localhost") + bookService("clerk", "localhost")
	comment := commentFor(t, before, mesh+bookService("clerk", "vault.books"), "--fail-on", "unreachable")
	for finding := range strings.SplitSeq(comment, "\n**BREAKING") {
		for part := range strings.SplitSeq(finding, "\n**FAILED") {
			if strings.Contains(part, "a DENY policy matches") && !strings.Contains(part, "vault.books") {
				t.Errorf("the reason is below another finding:\n%s", comment)
			}
		}
	}
	expectText(t, comment, `BREAKING: requests to shelf\.books`, `dependency on vault\.books`)
}

func TestAdviceNamesNoSharedTemplate(t *testing.T) {
	sidecar := "apiVersion: networking.istio.io/v1\nkind: Sidecar\nmetadata: {name: {{ .Release.Name }}}\n" +
		"spec:\n  workloadSelector: {labels: {app: {{ .Release.Name }}}}\n  egress:\n  - hosts:\n    - istio-system/*\n" +
		"    {{- if .Values.usesPay }}\n    - ./pay.shop.svc.cluster.local\n    {{- end }}\n"
	before := sharedChart().with(repository{
		"chart/templates/sidecar.yaml": sidecar, "web.yaml": "url: http://pay\nusesPay: true\n", "pay.yaml": "callers: [web, cart]\n",
	})
	newCaller := repository{"cart.yaml": "url: http://pay\n"}
	for name, edits := range map[string]repository{
		"missing import":         newCaller,
		"beside another failure": newCaller.with(repository{"pay.yaml": "callers: [cart]\n"}),
		"removed import":         {"web.yaml": "url: http://pay\n"},
	} {
		t.Run(name, func(t *testing.T) {
			commitAll(t, before, before.with(edits))
			for _, format := range []string{"text", "markdown"} {
				status, report, _ := run(t, "diff", "--base", "HEAD^", "-o", format)
				if status != 1 {
					t.Errorf("exit status %d, want 1", status)
				}
				expectText(t, oneLine(report), `Sidecar shop/(cart|web)`, `!chart/templates/sidecar`, `!\+\+\+ b/chart`)
			}
		})
	}
}

func TestRevertNamesNoTemplateOfARemovedResource(t *testing.T) {
	before := sharedChart().with(repository{
		"chart/templates/workload.yaml": "{{- if not .Values.isOff }}\n" + listedWorkload + "{{- end }}\n",
		"cart.yaml":                     "callers: [web]\n",
	})
	commitAll(t, before, before.with(repository{"cart.yaml": "callers: [web]\nisOff: true\n"}))
	_, report, _ := run(t, "diff", "--base", "HEAD^", "-o", "markdown")
	expectText(t, report, `Next:.*shop/cart`, `!Next:.*templates/`)
}

func TestFindingsShareTheirAccessRows(t *testing.T) {
	var routes, policies string
	mesh := openMesh + gatewayWithHosts("LoadBalancer", "'*'")
	for i := range 2 {
		name := fmt.Sprint("app", i)
		mesh += httpApplication("shop/" + name)
		routes += "{match: [{uri: {prefix: /" + name + "}}], route: [{destination: {host: " + name + "}}]}, "
		policies += meshtest.Object("AuthorizationPolicy", "shop/"+name, "selector: {matchLabels: {app: "+name+"}}")
	}
	mesh += strings.Replace(routeFromOutside("shop/site", "www.example.com", "web"), "http: [", "http: ["+routes, 1)
	_, text := diffManifests(t, mesh, mesh+policies)
	expectText(t, oneLine(text), `www.example.com/app0`, `www.example.com/app1`,
		`~ the clients of gateway ops/ingress`, `!~ the clients of gateway.*~ the clients of gateway`, `!outside, via`)
}

func TestTotalNamesRemovedProxies(t *testing.T) {
	before, after := openMesh+httpApplication("ops/old"), openMesh
	_, text := diffManifests(t, before, after)
	expectText(t, text, `The total includes 1 removed proxy\.`)
	expectText(t, commentFor(t, before, after), `Proxy configuration: .*including 1 removed proxy`)
}

func TestAccessThroughAnInternalGatewayIsNotExternal(t *testing.T) {
	open := openMesh + gatewayWithHosts("ClusterIP", "'*'") + routeFromOutside("data/stock", "stock.example.com", "stock")
	expectText(t, commentFor(t, open+stockPolicy(ruleFor("web", "methods: [GET]")), open),
		`stock.example.com is opened to the clients of gateway ops/ingress`, `!external`)
}

func TestAccessRowNamesOnlyItsOwnClients(t *testing.T) {
	comment := commentFor(t, openMesh, openMesh+stockPolicy(ruleFor("web", "methods: [GET]")))
	expectText(t, comment, `from shop/web: now only GET`, `from data/stock: all access lost`)
}

func TestFileInNoEnvironmentNamesNone(t *testing.T) {
	base := repository{
		".mesh-audit.yaml": "fail-on: [lost]\nenvironments: {prod: {filename: [prod]}, staging: {filename: [staging]}}\n",
		"prod/mesh.yaml":   openMesh, "staging/mesh.yaml": openMesh,
	}
	commitAll(t, base, base.with(repository{"extra/kustomization.yaml": "resources: []\n"}))
	expectText(t, lastCommitReport(t, "markdown"), `Warning:\*\* Changed, but in no environment`, `!mesh-audit: prod`)
}

func TestFirstCommitHasNoValidVersion(t *testing.T) {
	route := routeFromOutside("data/stock", "stock.example.com", "stock")
	invalid := strings.Replace(route, "http:", "http: [", 1)
	base := repository{"mesh.yaml": openMesh + gatewayWithHosts("LoadBalancer", "'*'"), "route.yaml": invalid}
	expectText(t, reportOfCommits(t, base, base.with(repository{"route.yaml": route})), `No commit has a valid version`, `!before commit`)
}

func TestRepairedFirstBuildChangesNoRelease(t *testing.T) {
	base := repository{
		"cluster/all.yaml":           openMesh + gatewayWithHosts("LoadBalancer", "'*'") + fluxPath("overlay", ""),
		"overlay/kustomization.yaml": "resources: [wiki.yaml, missing.yaml]\n",
		"overlay/wiki.yaml":          fluxPath("wiki", ", targetNamespace: data"),
		"wiki/all.yaml": helmRelease("shop/wiki", "chart: {spec: {chart: wiki, sourceRef: {kind: HelmRepository, name: charts}}}") +
			routeFromOutside("shop/wiki", "wiki.example.com", "wiki"),
	}
	report := reportOfCommits(t, base, base.with(repository{"overlay/kustomization.yaml": "resources: [wiki.yaml]\n"}))
	expectText(t, report, `missing\.yaml`, `!BREAKING`, `!Release wiki changed`, `!treats them as new`)

	base["cluster/all.yaml"] = openMesh + gatewayWithHosts("LoadBalancer", "'*'")
	base["overlay/wiki.yaml"] = fluxPath("wiki", "")
	report = reportOfCommits(t, base, base.with(repository{"overlay/kustomization.yaml": "resources: [wiki.yaml]\n"}))
	expectText(t, report, `treats them as new`, `!BREAKING|INCOMPLETE`)
}

func TestPostBuildOfAnotherControllersGatewayIsIrrelevant(t *testing.T) {
	const postBuild = ", postBuild: {substituteFrom: [{kind: ConfigMap, name: site}]}"
	base := repository{
		"cluster/all.yaml": fluxPath("edge", "") + fluxPath("cilium", postBuild),
		"edge/edge.yaml":   openMesh + gatewayWithHosts("LoadBalancer", "'*.${DOMAIN}'"),
		"edge/site.yaml":   routeFromOutside("shop/site", "'www.${DOMAIN}'", "web"),
		"cilium/gateway.yaml": customResource("gateway.networking.k8s.io/v1", "Gateway", "ops/other",
			"gatewayClassName: cilium, listeners: [{name: http, port: 80, protocol: HTTP, hostname: '*.${DOMAIN}'}]"),
	}
	commitAll(t, base, base.with(repository{"cluster/all.yaml": fluxPath("edge", "") + fluxPath("cilium", "")}))
	_, report, _ := run(t, "diff", "--base", "HEAD^", "-f", "cluster", "--var", "DOMAIN=example.com", "-o", "json")
	expectText(t, report, `"result": "passed"`, `!make the routes match`, `!www\.var-unset`)
}

func TestRemovedLastEntryIsCitedInItsList(t *testing.T) {
	const template = "apiVersion: v1\nkind: Service\nmetadata: {name: cart, namespace: shop}\n" +
		"spec: {ports: {{ toJson .Values.ports }}, selector: {app: {{ .Values.app }}}}\n---\n"
	base := chartWith("ports:\n- {name: http, port: 80}\n\n- {name: http-admin, port: 81}\napp: web\n", template+openMesh)
	report := reportOfCommits(t, base, base.with(repository{"chart/values.yaml": "ports:\n- {name: http, port: 80}\n\napp: web\n"}))
	expectText(t, report, `Service shop/cart changed \(chart/values\.yaml:2\)`)
}

func TestFailureStatesTheAssumptionForARollout(t *testing.T) {
	mesh := openMesh + meshtest.Object("VirtualService", "ops/site", "hosts: [cart.shop.svc.cluster.local]",
		"http: [{route: [{destination: {host: cart.shop.svc.cluster.local}}]}]")
	rollout := cartWith("argoproj.io/v1alpha1", "Rollout", "strategy: {canary: {trafficRouting: {istio: {virtualService: {name: site}}}}}")
	before := mesh + cartWith("apps/v1", "Deployment", "replicas: 1") + httpApplication("data/old")
	comment := commentFor(t, before, mesh+rollout, "--fail-on", "lost")
	expectText(t, comment, `BREAKING`, `the Rollout cannot start without it`)
}

func TestFailedSourceCausesNoLintNote(t *testing.T) {
	base := repository{
		"cluster/all.yaml":        openMesh + fluxPath("edge", ""),
		"edge/kustomization.yaml": "resources: [gateway.yaml]\n",
		"edge/gateway.yaml":       gatewayWithHosts("LoadBalancer", "'*'"),
		"cluster/route.yaml":      routeFromOutside("shop/site", "www.example.com", "web"),
	}
	commitAll(t, base, base.with(repository{"edge/kustomization.yaml": "resources: [gateway.yaml, missing.yaml]\n"}))
	_, report, _ := run(t, "diff", "--base", "HEAD^", "-f", "cluster", "--fail-on", "lost")
	expectText(t, oneLine(report), `INCOMPLETE`, `!ew lint finding`)
}

func TestGuessedNamespaceOfAGatewayChartIsStated(t *testing.T) {
	base := repository{"mesh.yaml": openMesh, "ingress/Chart.yaml": "{apiVersion: v2, name: ingress, version: 1.0.0, " +
		"dependencies: [{name: gateway, version: 1.27.0, repository: 'https://istio-release.storage.googleapis.com/charts'}]}"}
	commitAll(t, base, base.with(repository{"more.yaml": httpApplication("data/more")}))
	_, report, _ := run(t, "diff", "--base", "HEAD^", "-f", ".", "-R", "--allow-network=false", "--all")
	expectText(t, oneLine(report), `assumed to be installed in namespace istio-system`)
}
