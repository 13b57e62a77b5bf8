package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestNextStepNamesTheBlocker(t *testing.T) {
	networkPolicy := func(name, spec string) string {
		return customResource("networking.k8s.io/v1", "NetworkPolicy", name, spec)
	}
	// No labels select only the Deployment, so there is no patch.
	twin := customResource("batch/v1", "Job", "data/migrate",
		"template: {metadata: {labels: {app: stock, app.kubernetes.io/name: migrate}}, spec: {containers: [{name: a, image: a}]}}")
	own, wide := twin+networkPolicy("data/own", "podSelector: {matchLabels: {app: stock}}"), twin+networkPolicy("data/all", "podSelector: {}")
	egress := networkPolicy("shop/out", "podSelector: {matchLabels: {app: worker}}, policyTypes: [Egress], "+
		"egress: [{ports: [{port: 53, protocol: UDP}, {port: 15012}]}]")
	worker := workerCalling("http://stock.data")
	hook := strings.Replace(meshtest.Workload{Name: "ops/hook"}.String(), "labels: {", "labels: {sidecar.istio.io/inject: 'false', ", 1) +
		meshtest.Object("Service", "ops/hook", "selector: {app: hook}, ports: [{name: https, port: 443}]") +
		networkPolicy("ops/hook", "podSelector: {matchLabels: {app: hook}}, ingress: [{from: [{podSelector: {}}]}]")
	const webhook = "---\napiVersion: admissionregistration.k8s.io/v1\nkind: ValidatingWebhookConfiguration\nmetadata: {name: hook}\n" +
		"webhooks: [{name: a.example.com, clientConfig: {service: {namespace: ops, name: hook}}, rules: [{resources: [a]}]}]\n"
	gateway, limited := gatewayWithHosts("LoadBalancer", "www.example.com"), gatewayWithHosts("LoadBalancer", "shop/www.example.com")
	route := routeFromOutside("data/stock", "stock.example.com", "stock")
	listener := customResource("gateway.networking.k8s.io/v1", "Gateway", "data/public",
		"gatewayClassName: istio, listeners: [{name: http, port: 80, protocol: HTTP, hostname: www.example.com}]")
	httpRoute := customResource("gateway.networking.k8s.io/v1", "HTTPRoute", "data/stock",
		"parentRefs: [{name: public}], hostnames: [stock.example.com], rules: [{backendRefs: [{name: stock, port: 80}]}]")
	published := gatewayWithHosts("LoadBalancer", "'*'") + routeFromOutside("shop/site", "www.example.com", "worker") +
		workerKinds["Deployment"]("")
	service := func(name string) string {
		return meshtest.Object("Service", "shop/"+name, "selector: {app: worker}, ports: [{name: http, port: 80}]")
	}
	rule := meshtest.Object("DestinationRule", "shop/worker", "host: worker, subsets: [{name: all, labels: {app: worker}}]")
	both, onlyWeb := stockPolicy(ruleFor("web", "ports: ['80']"), ruleFor("worker", "ports: ['80']")), stockPolicy(ruleFor("web",
		"ports: ['80']"))
	const ingressRule = `The requests are blocked by NetworkPolicy data/own\. Add an ingress rule for shop/worker on port 80 to that policy\.`
	for name, c := range map[string]struct{ before, after, want string }{
		"own NetworkPolicy": {own, own + worker, ingressRule},
		"wide NetworkPolicy": {wide, wide + worker,
			`.*NetworkPolicy data/all\. Add a NetworkPolicy that selects only data/stock, with an ingress rule for shop/worker`},
		"both directions": {own + egress, own + egress + worker, `.*NetworkPolicy shop/out.*an egress rule for data/stock on port 80 .*` +
			ingressRule},
		"new NetworkPolicy": {twin + worker, own + worker, ingressRule + ` Otherwise, revert`},
		"webhook":           {hook, hook + webhook, `.*NetworkPolicy ops/hook.*an ingress rule for the API server's addresses on port 443`},
		"Gateway":           {gateway, gateway + route, `Add stock.example.com to the hosts of Gateway ops/public\.`},
		"limited Gateway":   {limited, limited + route, `Add data/stock.example.com to the hosts of Gateway ops/public\.`},
		"Gateway API":       {listener, listener + httpRoute, `Add a listener for stock.example.com to Gateway\S* data/public\.`},
		"renamed Service": {published + service("worker"), published + service("jobs"),
			`Replace worker with jobs in VirtualService shop/site\.`},
		"renamed with a rule": {published + rule + service("worker"), published + rule + service("jobs"),
			`Replace worker with jobs in VirtualService shop/site, DestinationRule shop/worker\.`},
		"removed Service": {published + service("worker"), published, `Change or remove the route to worker in VirtualService shop/site\.`},
		"removed call":    {worker + both, workerKinds["Deployment"]("") + onlyWeb, `The change also removes the address from shop/worker`},
	} {
		t.Run(name, func(t *testing.T) {
			expectText(t, failedReport(t, c.before, c.after), `Next: `+c.want, `!Correct or revert`)
		})
	}
	expectText(t, failedReport(t, worker+both, workerKinds["Deployment"]("")+onlyWeb), `\(used by shop/worker until this change\)`)
}

func TestDenialOnASharedGateway(t *testing.T) {
	allows := func(name, operation string) string {
		return meshtest.Object("AuthorizationPolicy", "ops/"+name, "selector: {matchLabels: {app: ingress}}",
			"rules: [{to: [{operation: {"+operation+"}}]}]")
	}
	mesh := gatewayWithHosts("LoadBalancer", "'*'") + allows("admin", "hosts: [admin.example.com]") +
		allows("site", "hosts: [www.example.com], paths: [/list], methods: [GET]")
	route := strings.Replace(routeFromOutside("shop/site", "www.example.com", "web"), "http: [{",
		"http: [{match: [{uri: {exact: /share}}], ", 1)
	expectText(t, failedReport(t, mesh, mesh+route), `Next: Allow only these requests in AuthorizationPolicy ops/site`, `!ops/admin`)
}

func TestClientOfAWildcardHost(t *testing.T) {
	entry := meshtest.Object("ServiceEntry", "ops/cloud", "hosts: ['*.cloud.example'], ports: [{number: 443, name: tls, protocol: TLS}]")
	mesh := entry + workerCalling("https://params.cloud.example")
	sidecar := meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [./*, data/*, ops/unused.ops.svc.cluster.local]}]")
	expectText(t, failedReport(t, mesh, mesh+sidecar), `shop/worker`, `params\.cloud\.example`, `\+.*ops/\*\.cloud\.example`,
		`!(?i)no client is known`)
}

func TestHostsOfOneSidecarShareASentence(t *testing.T) {
	worker := workerKinds["Deployment"]("env: [{name: A_URL, value: 'http://stock.data'}, {name: B_URL, value: 'http://unused.ops'}]")
	sidecar := meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [./*]}]")
	t.Chdir(t.TempDir())
	run(t, "snapshot", "-f", manifestFile(t, registryOnlyMesh+worker+sidecar), "-o", "head.snap") // a snapshot gets no patch
	_, stdout, _ := run(t, "diff", manifestFile(t, registryOnlyMesh+worker), "head.snap", "--fail-on", "lost")
	expectText(t, strings.Join(strings.Fields(stdout), " "),
		`add data/stock\S+, ops/unused\S+ to spec.egress\[0\].hosts of Sidecar shop/default`)
}

func TestGuessedNamespaceIsStated(t *testing.T) {
	gateway := gatewayWithHosts("LoadBalancer", "shop/www.example.com")
	route := strings.Replace(routeFromOutside("shop/site", "new.example.com", "web.shop.svc.cluster.local"), "namespace: shop, ", "", 1)
	expectText(t, failedReport(t, gateway, gateway+route), `have no namespace.* with -n`, `!default/new`)
}

func TestNextStepCitesTheOverlayThatReplacesAList(t *testing.T) {
	files := repository{
		"base/kustomization.yaml": "resources: [mesh.yaml, route.yaml]\n",
		"base/mesh.yaml":          openMesh + gatewayWithHosts("LoadBalancer", "placeholder.example.com"),
		"base/route.yaml":         routeFromOutside("shop/site", "www.example.com", "web"),
		"prod/kustomization.yaml": "resources: [../base]\npatches: [{path: hosts.yaml, target: {kind: Gateway}}]\n",
		"prod/hosts.yaml":         "- {op: replace, path: /spec/servers/0/hosts, value: [www.example.com]}\n",
	}
	commitAll(t, files)
	write(t, "base/route.yaml", files["base/route.yaml"]+routeFromOutside("data/stock", "stock.example.com", "stock"))
	args := []string{"diff", "--base", "HEAD", "-k", "prod", "--fail-on", "unreachable"}
	_, stdout, _ := run(t, args...)
	expectText(t, strings.Join(strings.Fields(stdout), " "), `Add stock.example.com to the hosts of Gateway ops/public \(prod/hosts.yaml\)`)
	write(t, "prod/hosts.yaml", strings.Replace(files["prod/hosts.yaml"], "www.", "stock.example.com, www.", 1))
	if status, stdout, stderr := run(t, args...); status != 0 {
		t.Errorf("exit status %d after following the advice\n%s%s", status, stdout, stderr)
	}
}

func TestRemovedReleaseOfASharedChartCitesItsValues(t *testing.T) {
	release := func(name string) string {
		return customResource("argoproj.io/v1alpha1", "Application", "argocd/"+name, "destination: {namespace: shop}, "+
			"source: {repoURL: 'https://git.example.com/deploy.git', path: chart, helm: {valueFiles: [../values/"+name+".yaml]}}")
	}
	commitAll(t, repository{
		"chart/Chart.yaml":         "apiVersion: v2\nname: app\nversion: 1.0.0\n",
		"chart/templates/app.yaml": strings.ReplaceAll(httpApplication("shop/NAME"), "NAME", "{{ .Values.name }}"),
		"values/cart.yaml":         "name: cart\n",
		"values/tax.yaml":          "name: tax\n",
		"mesh.yaml":                openMesh + release("cart") + release("tax"),
	})
	write(t, "mesh.yaml", openMesh+release("cart"))
	_, stdout, _ := run(t, "diff", "--base", "HEAD", "-f", "mesh.yaml", "--fail-on", "lost")
	expectText(t, stdout, `values/tax.yaml`, `!chart/templates`)
}
