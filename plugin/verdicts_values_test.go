package plugin_test

import (
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"strings"
	"testing"
)

// A chart that no release refers to is compared with each values file that might be deployed.
func TestVerdictsWithValuesFiles(t *testing.T) {
	const template, prod = "chart/templates/all.yaml", "chart/values-prod.yaml"
	route := strings.NewReplacer("www.example.com", "{{ .Values.host }}", "10s", "{{ .Values.timeout }} ").Replace(storefront["route.yaml"])
	chart := storefront.with(repository{"route.yaml": ""}).
		with(chartWith("{public: false, host: www.example.com, timeout: 10s}", "{{ if .Values.public }}\n"+route+"{{ end }}"))
	environments := chart.with(repository{
		"chart/values-dev.yaml": "{public: false, timeout: 1s}", "chart/values-prod.yaml": "{public: true, timeout: 5s}",
	})
	layers := chart.with(repository{
		"chart/values-common.yaml": "{public: false, host: shop.example.com}",
		"chart/values-public.yaml": "{public: true}",
	})
	noDefaults := environments.with(repository{
		"chart/values.yaml": "", prod: "{route: {port: 80}}", "chart/values-dev.yaml": "{route: {port: 80}}",
		template: strings.Replace(storefront["route.yaml"], "number: 80", "number: {{ .Values.route.port }} ", 1)})
	twoCharts := environments.with(repository{
		"shop.yaml": meshtest.Namespaces("shop"), "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
		"web/values.yaml": "{policy: false}", "web/values-prod.yaml": "{policy: false, replicas: 2}",
		"web/templates/all.yaml": appWithService("shop/web") + "{{ if .Values.policy }}\n" +
			meshtest.Object("AuthorizationPolicy", "shop/deny", "action: DENY", "rules: [{to: [{operation: {hosts: ['www.*']}}]}]") + "{{ end }}",
	})
	checkVerdicts(t, verdictCases{
		"policy for another chart's route": {[]repository{twoCharts, twoCharts.edited(t, "web/values-prod.yaml", "false", "true")}, noVerdict},
		"new timeout":                      {[]repository{environments, environments.edited(t, prod, "5s", "6s")}, passes},
		"route switched off":               {[]repository{environments, environments.edited(t, prod, "true", "false")}, noVerdict},
		"new environment":                  {[]repository{chart, environments}, passes},
		"new environment with its own host": {
			[]repository{environments, environments.with(repository{"chart/values-qa.yaml": "{public: true, host: qa.example.com}"})}, passes},
		"new environment with a wrong port": {
			[]repository{noDefaults, noDefaults.with(repository{"chart/values-qa.yaml": "{route: {port: 81}}"})}, noVerdict},
		"new private environment": {
			[]repository{environments, environments.with(repository{"chart/values-qa.yaml": "{public: false}"})}, passes},
		"no defaults, wrong port":  {[]repository{noDefaults, noDefaults.edited(t, prod, "80", "81")}, noVerdict},
		"no defaults, new timeout": {[]repository{noDefaults, noDefaults.edited(t, template, "10s", "20s")}, passes},
		"new layer": {
			[]repository{environments, environments.with(repository{"chart/values-prod-eu.yaml": "{host: eu.example.com}"})}, noVerdict},
		"renamed and edited file": {
			[]repository{environments, environments.with(repository{prod: "", "chart/values-live.yaml": "{public: true}"})}, noVerdict},
		"harmless template edit": {
			[]repository{environments, environments.edited(t, template, "timeout:", "name: main, timeout:")}, passes},
		"wrong port in the template": {[]repository{environments, environments.edited(t, template, "number: 80", "number: 81")}, noVerdict},
		"default that only one environment uses": {
			[]repository{environments, environments.edited(t, "chart/values.yaml", "www.", "w3.")}, noVerdict},
		"host in a lower layer": {[]repository{layers, layers.edited(t, "chart/values-common.yaml", "shop.", "store.")}, noVerdict},
		"renamed file and wrong port": {[]repository{environments, environments.edited(t, template, "number: 80", "number: 81").
			with(repository{prod: "", "chart/values-live.yaml": environments[prod]})}, noVerdict},
	})
}

func TestEveryFailingValuesFileIsReported(t *testing.T) {
	base := storefront.with(chartWith("{public: false}", "{{ if .Values.public }}\n"+storefront["route.yaml"]+"{{ end }}")).
		with(repository{"route.yaml": "", "chart/values-dev.yaml": "{public: true}", "chart/values-prod.yaml": "{public: true}"})
	status, output := checkLastCommit(t, base, base.edited(t, "chart/templates/all.yaml", "number: 80", "number: 81"))
	for _, file := range []string{"chart/values-dev.yaml", "chart/values-prod.yaml"} {
		if status != noVerdict || !strings.Contains(output, "with the Helm values in "+file+", ") {
			t.Errorf("exit code %d, want no verdict because of %s:\n%s", status, file, output)
		}
	}
}

func TestVerdictsWithAssumedSwitch(t *testing.T) {
	const template = "chart/templates/all.yaml"
	base := storefront.with(repository{"route.yaml": "", "release.yaml": localRelease("shop/routes", "{kind: ConfigMap, name: absent}")}).
		with(chartWith("{}", "{{ if .Values.enabled }}\n"+storefront["route.yaml"]+"{{ end }}"))
	checkVerdicts(t, verdictCases{
		"new workload without a switch": {
			[]repository{base, base.edited(t, template, "{{ end }}", "{{ end }}\n"+appWithService("shop/search"))}, passes},
		"wrong port": {[]repository{base, base.edited(t, template, "number: 80", "number: 81")}, breaks},
	})
}

// The placeholder of an encrypted value can make a request fail in both revisions. That must not hide a real failure.
func TestVerdictsWithEncryptedValues(t *testing.T) {
	const encrypted = `"ENC[AES256_GCM,data:AAAA,iv:aaaa,tag:bbbb,type:str]"`
	released := func(values, template string) repository {
		return storefront.with(chartWith("{}", template)).with(repository{
			"release.yaml": localRelease("shop/app", "{kind: Secret, name: values}"), "secret.yaml": secretValues(values),
			"route.yaml": publicRoute("shop/web", "www.example.com", "pay"),
		})
	}
	pay := appWithService("shop/pay")
	port := released("{port: "+encrypted+"}", strings.Replace(pay, "port: 80,", "port: {{ .Values.port }} ,", 1))
	client := released("{client: "+encrypted+"}", pay+allowOnly("shop/pay", "cluster.local/ns/edge/sa/{{ .Values.client }}"))
	principal := released("{client: "+encrypted+"}", pay+allowOnly("shop/pay", "{{ .Values.client }}"))
	number := released("{account: 987654321}", pay+strings.Replace(publicRoute("shop/pay", "pay.example.com", "pay"),
		"timeout: 10s", `headers: {request: {set: {x-account: '{{ if eq (int .Values.account) 987654321 }}MARKER{{ end }}'}}}`, 1))
	target := released("{port: 18443}", strings.ReplaceAll(pay, "Port: 8080", "Port: {{ .Values.port }} "))
	denyPort := meshtest.Object("AuthorizationPolicy", "shop/deny", "action: DENY", "selector: {matchLabels: {app: pay}}",
		"rules: [{to: [{operation: {ports: ['18443']}}]}]")
	gateway := released("{port: 80}", pay+strings.Replace(storefront["edge.yaml"], "port: 80}", "port: {{ .Values.port }} }", 1)).
		with(repository{"edge.yaml": ""})
	replicas := released("{replicas: 2}", strings.Replace(pay, "replicas: 1", "replicas: {{ .Values.replicas }} ", 1))
	mirror := released("{percent: 50}", pay+strings.Replace(publicRoute("shop/pay", "pay.example.com", "pay"),
		"timeout: 10s", "mirror: {host: web}, mirrorPercentage: {value: {{ .Values.percent }} }", 1))
	switched := released("{enabled: true}", "{{ if eq .Values.enabled true }}\n"+pay+"{{ end }}\n"+appWithService("shop/search"))
	payRoute := publicRoute("shop/pay", "pay.example.com", "pay")
	routePort := released("{port: 80}", pay+strings.Replace(payRoute, "number: 80", "number: {{ .Values.port }} ", 1))
	routeHost := released("{name: pay}", pay+strings.Replace(payRoute, "host: pay", "host: {{ .Values.name }}.shop.svc.cluster.local", 1))
	const template = "chart/templates/all.yaml"
	unrouted := repository{"route.yaml": ""}
	checkVerdicts(t, verdictCases{
		"route port, other host":      {[]repository{routePort, routePort.edited(t, template, "pay.example", "b.example")}, breaks},
		"route port, wrong literal":   {[]repository{routePort, routePort.edited(t, template, "{{ .Values.port }}", "81")}, breaks},
		"route port, new timeout":     {[]repository{routePort, routePort.edited(t, template, "10s", "20s")}, passes},
		"route host, other port":      {[]repository{routeHost, routeHost.edited(t, template, "number: 80", "number: 81")}, noVerdict},
		"route host, new timeout":     {[]repository{routeHost, routeHost.edited(t, template, "10s", "20s")}, passes},
		"port, new timeout":           {[]repository{port, port.edited(t, "route.yaml", "10s", "20s")}, passes},
		"port, route deleted":         {[]repository{port, port.with(unrouted)}, breaks},
		"port, route to another port": {[]repository{port, port.edited(t, "route.yaml", "number: 80", "number: 81")}, noVerdict},
		"port, gateway denied": {
			[]repository{port, port.with(repository{"allow.yaml": allowOnly("shop/pay", "cluster.local/ns/shop/*")})}, noVerdict},
		"target port, policy for a port": {[]repository{target, target.with(repository{"deny.yaml": denyPort})}, noVerdict},
		"target port, policy allows it": {
			[]repository{target, target.with(repository{"allow.yaml": strings.Replace(denyPort, "DENY", "ALLOW", 1)})},
			noVerdict},
		"target port, new number":     {[]repository{target, target.edited(t, "secret.yaml", "18443", "18444")}, noVerdict},
		"gateway port, route deleted": {[]repository{gateway, gateway.with(unrouted)}, breaks},
		"gateway port, new timeout":   {[]repository{gateway, gateway.edited(t, "route.yaml", "10s", "20s")}, passes},
		"percentage, wrong port":      {[]repository{mirror, mirror.edited(t, template, "number: 80", "number: 81")}, breaks},
		"more replicas":               {[]repository{replicas, replicas.edited(t, "secret.yaml", "2", "3")}, passes},
		"client, route deleted":       {[]repository{client, client.with(unrouted)}, breaks},
		"client, new timeout":         {[]repository{client, client.edited(t, "route.yaml", "10s", "20s")}, passes},
		"client, new path": {
			[]repository{client, client.edited(t, "route.yaml", "timeout: 10s", "rewrite: {uri: /v2}")}, noVerdict},
		"client, new target port": {
			[]repository{client, client.edited(t, template, "targetPort: 8080", "targetPort: 8081")}, noVerdict},
		"client, new container port": {
			[]repository{client, client.edited(t, template, "containerPort: 8080", "containerPort: 8081")}, noVerdict},
		"client, narrower rule": {
			[]repository{client, client.edited(t, template, "[{from:", "[{to: [{operation: {paths: [/a]}}], from:")}, noVerdict},
		"client, new identity": {
			[]repository{client, client.edited(t, "edge.yaml", "serviceAccountName: ingress", "serviceAccountName: other")}, noVerdict},
		"switch stays on":          {[]repository{switched, switched.with(unrouted)}, breaks},
		"switch is turned off":     {[]repository{switched, switched.edited(t, "secret.yaml", "true", "false")}, breaks},
		"no replicas":              {[]repository{replicas, replicas.edited(t, "secret.yaml", "2", "0")}, breaks},
		"principal, route deleted": {[]repository{principal, principal.with(unrouted)}, noVerdict},
		"number in a header":       {[]repository{number, number.edited(t, template, "x-account", "x-customer")}, passes},
	})
}

func TestVerdictsForUnknownVariables(t *testing.T) {
	const flux = "{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: apps, namespace: shop}, spec: {" +
		"path: ./apps, sourceRef: {kind: GitRepository, name: deploy}, postBuild: {substituteFrom: [{kind: Secret, name: prod}]}}}"
	missing := storefront.with(repository{"route.yaml": "", "flux.yaml": flux,
		"apps/route.yaml": publicRoute("shop/web", "www.${DOMAIN}", "web")})
	secret := missing.with(repository{"secret.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: prod, namespace: shop}, " +
		"stringData: {DOMAIN: MARKER.example, OWNER: MARKER-a}}"})
	checkVerdicts(t, verdictCases{
		"another source":    {[]repository{missing, missing.edited(t, "flux.yaml", "prod", "staging")}, noVerdict},
		"additional source": {[]repository{missing, missing.edited(t, "flux.yaml", "[{", "[{kind: Secret, name: db}, {")}, passes},
		"secret hostname":   {[]repository{secret, secret.edited(t, "secret.yaml", ".example", ".test")}, noVerdict},
		"unused variable":   {[]repository{secret, secret.edited(t, "secret.yaml", "MARKER-a", "MARKER-b")}, passes},
	})
}

// Istio's charts are modeled without rendering them, but Argo CD still cannot sync a release whose values file is missing.
func TestVerdictForIstioChartWithoutValuesFile(t *testing.T) {
	base := storefront.with(repository{"values/gateway.yaml": "service: {ports: [{name: http, port: 8082}]}",
		"gateway.yaml": "{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: internal, namespace: argocd}, spec: {" +
			"destination: {name: in-cluster, namespace: edge}, sources: [{repoURL: 'https://git.example.com/deploy.git', ref: values}, " +
			"{repoURL: 'https://charts.invalid/istio', chart: gateway, targetRevision: 1.28.0, " +
			"helm: {valueFiles: [$values/values/gateway.yaml]}}]}}"})
	status, output := checkLastCommit(t, base, base.edited(t, "gateway.yaml", "values/gateway.yaml", "values/typo.yaml"))
	if status != noVerdict || !strings.Contains(output, "cannot read values/typo.yaml") {
		t.Errorf("exit code %d, want no verdict because of the values file:\n%s", status, output)
	}
}
