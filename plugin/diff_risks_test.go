package plugin_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// riskCase is a change that passes. It has one warning that matches want, or none if want is empty.
type riskCase struct{ before, after, want string }

func runRiskCases(t *testing.T, mesh string, cases map[string]riskCase) {
	t.Helper()
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			status, stdout, stderr := run(t, "diff", manifestFile(t, mesh+c.before), manifestFile(t, mesh+c.after), "--fail-on", "never", "-o",
				"json")
			var d result.Diff
			if err := json.Unmarshal([]byte(stdout), &d); err != nil || status != 0 {
				t.Fatalf("exit status %d, %v\n%s", status, err, stderr)
			}
			if len(d.Warnings) != min(1, len(c.want)) {
				t.Fatalf("warnings: %+v\nwant: %s", d.Warnings, c.want)
			}
			if c.want != "" {
				expectText(t, d.Warnings[0].Text, c.want)
			}
		})
	}
}

var openMesh = meshtest.Namespaces("shop", "data", "ops") + httpApplication("shop/web") + httpApplication("data/stock")

func gatewayWithHosts(serviceType, hosts string) string {
	return meshtest.GatewayWorkload("ops/ingress") +
		meshtest.Object("Service", "ops/ingress", "type: "+serviceType,
			"selector: {app: ingress}, ports: [{name: http, port: 80, targetPort: 8080}]") +
		meshtest.Object("Gateway", "ops/public", "selector: {app: ingress}",
			"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ["+hosts+"]}]")
}

func routeFromOutside(name, host, backend string) string {
	return meshtest.Object("VirtualService", name,
		"hosts: ["+host+"], gateways: [ops/public], http: [{route: [{destination: {host: "+backend+"}}]}]")
}

func TestFirstRouteFromOutside(t *testing.T) {
	gateway, internal := gatewayWithHosts("LoadBalancer", "'*'"), gatewayWithHosts("ClusterIP", "'*'")
	route, site := routeFromOutside("data/stock", "stock.example.com", "stock"), routeFromOutside("shop/site", "www.example.com", "web")
	withPath := strings.Replace(site, "http: [",
		"http: [{match: [{uri: {prefix: /stock}}], route: [{destination: {host: stock.data.svc.cluster.local}}]}, ", 1)
	withPattern := strings.Replace(withPath, "prefix: /stock", "regex: '/v[0-9]+/stock'", 1)
	alias := meshtest.Object("Service", "data/stock-v2", "selector: {app: stock}, ports: [{name: http, port: 80}]")
	tokens := meshtest.Object("RequestAuthentication", "data/stock", "jwtRules: [{issuer: login, jwksUri: 'https://login.example.com/keys'}]")
	const withToken = "{from: [{source: {requestPrincipals: ['*']}}]}"
	needsToken, healthIsOpen := tokens+stockPolicy(withToken), tokens+stockPolicy(withToken, "{to: [{operation: {paths: [/healthz]}}]}")
	closed := stockPolicy(ruleFor("web", "methods: [GET]"))
	office := meshtest.Object("AuthorizationPolicy", "ops/office", "rules: [{from: [{source: {remoteIpBlocks: [203.0.113.0/24]}}]}]")
	gatewayAPI := customResource("gateway.networking.k8s.io/v1", "Gateway", "data/public",
		"gatewayClassName: istio, listeners: [{name: http, port: 80, protocol: HTTP}]")
	httpRoute := customResource("gateway.networking.k8s.io/v1", "HTTPRoute", "data/stock",
		"parentRefs: [{name: public}], hostnames: [stock.example.com], rules: [{backendRefs: [{name: stock, port: 80}]}]")
	balancer := meshtest.Object("Service", "data/stock-lb", "type: LoadBalancer, selector: {app: stock}, ports: [{name: http, port: 80}]")
	const open = `^data/stock becomes reachable from outside the cluster, without a token, at stock.example.com\.$`
	runRiskCases(t, openMesh, map[string]riskCase{
		"new route":              {gateway, gateway + route, open},
		"new gateway":            {"", gateway + route, open},
		"HTTPRoute":              {gatewayAPI, gatewayAPI + httpRoute, open},
		"Gateway gains the host": {gatewayWithHosts("LoadBalancer", "www.example.com") + route, gateway + route, open},
		"gateway is exposed":     {internal + route, gateway + route, open},
		"path of another host":   {gateway + site, gateway + withPath, `^data/stock .*without a token, at www.example.com/stock\.$`},
		"regular expression":     {gateway + site, gateway + withPattern, `token, at www.example.com for paths such as /v\d+/stock\.$`},
		"load balancer":          {"", balancer, `^data/stock-lb .*at its own load balancer`},
		"token":                  {gateway + needsToken, gateway + needsToken + route, `cluster, only with a token, at`},
		"token for most paths":   {gateway + healthIsOpen, gateway + healthIsOpen + route, `only some requests need a token \(not /healthz\)`},
		"optional token":         {gateway + tokens, gateway + tokens + route, open},
		"some addresses":         {gateway + office, gateway + office + route, `only from certain addresses`},
		"second host": {gateway + route, gateway + route + routeFromOutside("data/more", "more.example.com", "stock"),
			`without a token, at more.example.com\.$`},
		"same pods": {gateway + route, gateway + alias + routeFromOutside("data/stock", "stock.example.com", "stock-v2"), ""},
		"moved application": {gateway + httpApplication("data/old") + routeFromOutside("data/stock", "stock.example.com", "old"),
			gateway + route, ""},
		"internal gateway": {internal, internal + route, ""},
		"denied":           {gateway + closed, gateway + closed + route, ""},
	})
}

func TestReroutedPathOfTheCatchAllHost(t *testing.T) {
	before := openMesh + gatewayWithHosts("LoadBalancer", "'*'") + routeFromOutside("shop/site", "'*'", "web")
	after := strings.Replace(before, "http: [",
		"http: [{match: [{uri: {prefix: /stock}}], route: [{destination: {host: stock.data.svc.cluster.local}}]}, ", 1)
	_, report, _ := run(t, "diff", manifestFile(t, before), manifestFile(t, after), "-o", "markdown")
	expectText(t, report, `the catch-all host at /stock\b`)
}

func TestPairsOfPublicHostsAndServices(t *testing.T) {
	public := gatewayWithHosts("LoadBalancer", "'*'")
	annotated := func(annotation string) string {
		service := meshtest.Object("Service", "ops/ingress", "type: LoadBalancer",
			"selector: {app: ingress}, ports: [{name: http, port: 80, targetPort: 8080}]")
		return strings.Replace(public, service, meshtest.Annotated(service, annotation), 1)
	}
	internal := annotated("service.beta.kubernetes.io/aws-load-balancer-scheme: internal")
	facing := annotated("service.beta.kubernetes.io/aws-load-balancer-scheme: internet-facing")
	behindALB := func(scheme string) string {
		return gatewayWithHosts("NodePort", "'*'") + meshtest.Annotated(customResource("networking.k8s.io/v1", "Ingress", "ops/front",
			"ingressClassName: alb, rules: [{host: stock.example.com, http: {paths: [{path: /, pathType: Prefix, "+
				"backend: {service: {name: ingress, port: {number: 80}}}}]}}]"), "alb.ingress.kubernetes.io/scheme: "+scheme)
	}
	inGroup := strings.Replace(behindALB("internal"), "scheme: internal", "group.name: shared", 1)
	withoutScheme := strings.Replace(behindALB("internal"), "scheme: internal", "target-type: instance", 1)
	withParameters := withoutScheme + "---\napiVersion: networking.k8s.io/v1\nkind: IngressClass\nmetadata: {name: alb}\n" +
		"spec: {controller: ingress.k8s.aws/alb, parameters: {apiGroup: elbv2.k8s.aws, kind: IngressClassParams, name: alb}}\n"
	route, second := routeFromOutside("data/stock", "stock.example.com", "stock"), routeFromOutside("data/more", "more.example.com", "stock")
	canary := httpApplication("data/next") + strings.Replace(route, "{host: stock}}",
		"{host: stock}, weight: 90}, {destination: {host: next}, weight: 10}", 1)
	tokens := meshtest.Object("RequestAuthentication", "ops/tokens", "jwtRules: [{issuer: login, jwksUri: 'https://login.example.com/keys'}]")
	denies := func(operation string) string {
		return tokens + meshtest.Object("AuthorizationPolicy", "ops/login", "action: DENY",
			"rules: [{from: [{source: {notRequestPrincipals: ['*']}}], to: [{operation: {"+operation+"}}]}]")
	}
	guarded, avoidable := denies("hosts: [stock.example.com, 'stock.example.com:*']"), denies("hosts: [stock.example.com]")
	allows := tokens + meshtest.Object("AuthorizationPolicy", "ops/login", "rules: [{from: [{source: {requestPrincipals: ['*']}}]}]")
	balancer := func(internal string) string {
		return meshtest.Annotated(meshtest.Object("Service", "data/stock-lb",
			"type: LoadBalancer, selector: {app: stock}, ports: [{name: http, port: 80}]"),
			"service.beta.kubernetes.io/azure-load-balancer-internal: '"+internal+"'")
	}
	remoteChart := customResource("argoproj.io/v1alpha1", "Application", "argocd/console",
		"source: {repoURL: 'https://charts.example.com', chart: console, targetRevision: 1.0.0}, "+
			"destination: {server: 'https://kubernetes.default.svc', namespace: data}")
	const open = `^data/stock becomes reachable from outside the cluster, without a token, at stock.example.com\.$`
	const withPort = `without a token if the Host header includes the port, at stock.example.com\.$`
	runRiskCases(t, openMesh, map[string]riskCase{
		"internal load balancer":     {internal, internal + route, ""},
		"it becomes public":          {internal + route + second, facing + route + second, `token, at more.example.com.* stock.example.com`},
		"it stays public":            {public + route, facing + route, ""},
		"internal Ingress":           {behindALB("internal"), behindALB("internal") + route, ""},
		"the Ingress becomes public": {behindALB("internal") + route, behindALB("internet-facing") + route, open},
		"default scheme":             {withoutScheme, withoutScheme + route, ""},
		"scheme of a group":          {inGroup, inGroup + route, open},
		"scheme of the class":        {withParameters, withParameters + route, open},
		"own internal load balancer": {"", balancer("true"), ""},
		"that one becomes public":    {balancer("true"), balancer("false"), `^data/stock-lb .*at its own load balancer`},
		"canary":                     {public + route, public + canary, ""},
		"host that the rule omits":   {public + guarded + route, public + guarded + route + second, `without a token, at more.example.com\.$`},
		"rule for both spellings":    {public, public + guarded + route, `cluster, only with a token, at`},
		"rule without the port":      {public, public + avoidable + route, withPort},
		"DENY replaces ALLOW":        {public + allows + route, public + avoidable + route, withPort},
		"the port is closed":         {public + avoidable + route, public + guarded + route, ""},
		"new rule without the port":  {public + route, public + avoidable + route, `^data/stock has a policy that external clients avoid`},
		"stated as opened access":    {public + guarded + route, public + tokens + route, ""},
		"pods in another chart": {public + remoteChart, public + remoteChart + routeFromOutside("data/console", "console.example.com", "console"),
			`^data/console, if it exists, becomes reachable .* ` +
				`unless its workload, which is not in the input, requires one, at console.example.com`},
	})
	t.Run("access", func(t *testing.T) {
		for policy, isAvoidable := range map[string]bool{guarded: false, avoidable: true} {
			_, report, _ := run(t, "access", "data/stock", "-f", manifestFile(t, openMesh+public+route+policy))
			if strings.Contains(report, "stock.example.com:80") != isAvoidable {
				t.Errorf("the port avoids the rule: %t\n%s", isAvoidable, report)
			}
		}
	})
}

// istiod merges the HTTPRoutes of a host into one VirtualService, which has the name of the first.
func TestFirstRouteFromOutsideCitesItsManifest(t *testing.T) {
	routeTo := func(name, path string) string {
		return customResource("gateway.networking.k8s.io/v1", "HTTPRoute", "data/"+name,
			"parentRefs: [{name: public}], rules: [{matches: [{path: {value: "+path+"}}], backendRefs: [{name: "+name+", port: 80}]}]")
	}
	base := repository{"mesh.yaml": openMesh + httpApplication("data/api") + routeTo("api", "/api") +
		customResource("gateway.networking.k8s.io/v1", "Gateway", "data/public",
			"gatewayClassName: istio, listeners: [{name: http, port: 80, protocol: HTTP}]")}
	commitAll(t, base, base.with(repository{"stock.yaml": routeTo("stock", "/stock")}))
	var d result.Diff
	decodeReport(t, &d, "diff", "--base", "HEAD^", "-f", ".")
	if len(d.Warnings) != 1 || d.Warnings[0].Source.File != "stock.yaml" {
		t.Errorf("warnings: %+v", d.Warnings)
	}
}

func TestFirstIngress(t *testing.T) {
	ingressTo := func(backend, path string) string {
		return customResource("networking.k8s.io/v1", "Ingress", "data/"+backend, "ingressClassName: nginx, rules: [{host: stock.example.com, "+
			"http: {paths: [{path: "+path+", pathType: Prefix, backend: {service: {name: "+backend+", port: {number: 80}}}}]}}]")
	}
	ingress := ingressTo("stock", "/")
	gateway, route := gatewayWithHosts("LoadBalancer", "'*'"), routeFromOutside("data/stock", "stock.example.com", "stock")
	strict := meshtest.Object("PeerAuthentication", "data/default", "mtls: {mode: STRICT}")
	controller := strings.ReplaceAll(workerKinds["Deployment"](""), "{app: worker}", "{app: worker, app.kubernetes.io/name: ingress-nginx}")
	needsToken := meshtest.Object("RequestAuthentication", "data/stock", "jwtRules: [{issuer: login, jwksUri: 'https://a.example/k'}]") +
		stockPolicy("{from: [{source: {requestPrincipals: ['*']}}]}", "{to: [{operation: {paths: [/healthz]}}]}")
	const open = `^data/stock becomes reachable .*, without a token unless its Ingress requires one, at stock.example.com`
	runRiskCases(t, openMesh, map[string]riskCase{
		"new":                 {"", ingress, open},
		"known controller":    {controller, controller + ingress, open},
		"token for its paths": {needsToken, needsToken + ingressTo("stock", "/api"), `cluster, only with a token, at`},
		"denied":              {strict, strict + ingress, ""},
		"other path":          {ingressTo("stock", "/api"), ingress, ""},
		"gateway had a route": {gateway + route, gateway + route + ingress, ""},
		"moved application":   {httpApplication("data/old") + ingressTo("old", "/"), ingress, ""},
	})
}

func TestImportOfAHostThatDeniesTheClient(t *testing.T) {
	sidecar := func(selector, hosts string) string {
		return meshtest.Object("Sidecar", "shop/own", selector, "egress: [{hosts: [istio-system/*, "+hosts+"]}]")
	}
	const own, stock = "workloadSelector: {labels: {app: worker}}", "data/stock.data.svc.cluster.local"
	worker, caller := workerKinds["Deployment"](""), workerCalling("http://stock.data")
	without, with := sidecar(own, "./*"), sidecar(own, stock)
	denies := worker + stockPolicy(ruleFor("web", "methods: [GET]"), "{to: [{operation: {paths: [/healthz]}}]}")
	deniesCaller := caller + stockPolicy(ruleFor("web", "methods: [GET]"))
	allows := worker + stockPolicy(ruleFor("worker", "paths: [/api/*]"))
	blocks := worker + customResource("networking.k8s.io/v1", "NetworkPolicy", "data/closed", "podSelector: {}")
	const want = `^A Sidecar now imports stock.data for shop/worker, but AuthorizationPolicy data/stock denies the requests \(403\)\.$`
	cases := map[string]riskCase{
		"denied":               {denies + without, denies + with, want},
		"NetworkPolicy":        {blocks + without, blocks + with, `NetworkPolicy data/closed blocks`},
		"some paths work":      {allows + without, allows + with, ""},
		"wildcard":             {denies + without, denies + sidecar(own, "data/*"), ""},
		"Sidecar of namespace": {denies + sidecar("", "./*"), denies + sidecar("", stock), ""},
		"suggest narrows":      {denies, denies + with, ""},
		"suggest keeps a call": {deniesCaller + without, deniesCaller + with, ""},
		"reported as failure":  {denies + without, deniesCaller + with, ""},
	}
	t.Run("ALLOW_ANY", func(t *testing.T) { runRiskCases(t, openMesh, cases) })
	t.Run("REGISTRY_ONLY", func(t *testing.T) { runRiskCases(t, registryOnlyMesh, cases) })
}

func TestTargetPortMovesWithItsContainer(t *testing.T) {
	server := func(ports, target string) string {
		return workerKinds["Deployment"]("ports: ["+ports+"]") +
			meshtest.Object("Service", "shop/worker", "selector: {app: worker}, ports: [{name: http, port: 80, targetPort: "+target+"}]")
	}
	const old, moved = "{containerPort: 8080}", "{containerPort: 9090}"
	const oldNamed, movedNamed = "{name: api, containerPort: 8080}", "{name: api, containerPort: 9090}"
	const problem = `^The old pods of shop/worker refuse requests during the rollout, because targetPort moves from 8080 to 9090\. `
	runRiskCases(t, openMesh, map[string]riskCase{
		"unnamed":          {server(old, "8080"), server(moved, "9090"), problem + "Deploy a named container port first"},
		"named":            {server(oldNamed, "8080"), server(movedNamed, "9090"), problem + "Set targetPort to the port's name, api"},
		"name is dropped":  {server(oldNamed, "api"), server(movedNamed, "9090"), problem},
		"advice followed":  {server(oldNamed, "8080"), server(movedNamed, "api"), ""},
		"both ports exist": {server(old+", "+moved, "8080"), server(moved, "9090"), ""},
		"same number":      {server(oldNamed, "api"), server(oldNamed, "8080"), ""},
	})
}

func TestEntryCapturesAPort(t *testing.T) {
	entry := func(fields string) string {
		return meshtest.Object("ServiceEntry", "shop/vendor", "hosts: [db.vendor.example], ports: [{number: 5432, name: tcp, protocol: TCP}]",
			fields)
	}
	const want = `^ServiceEntry shop/vendor captures every connection to an undeclared host on port 5432, also in other namespaces\.`
	runRiskCases(t, openMesh, map[string]riskCase{
		"new":      {"", entry("resolution: DNS"), want},
		"exported": {entry("resolution: DNS, exportTo: [.]"), entry("resolution: DNS"), want},
		"two ports": {"", strings.Replace(entry("resolution: DNS"), "ports: [", "ports: [{number: 5433, name: b, protocol: TCP}, ", 1),
			"on ports 5432.*5433, also"},
		"addresses":     {"", entry("resolution: DNS, addresses: [203.0.113.7]"), ""},
		"own namespace": {"", entry("resolution: DNS, exportTo: [.]"), ""},
		"forwards":      {"", entry("resolution: NONE"), ""},
		"unchanged":     {entry("resolution: DNS"), entry("resolution: DNS") + httpApplication("ops/new"), ""},
	})
}
