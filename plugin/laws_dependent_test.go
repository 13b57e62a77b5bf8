package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func insertedFilter(name, app, context, filter string) string {
	selector := ""
	if app != "" {
		selector = "workloadSelector: {labels: {" + app + "}}"
	}
	text := meshtest.Object("EnvoyFilter", name, selector, "configPatches: [{applyTo: HTTP_FILTER, match: {context: "+context+", "+
		"listener: {filterChain: {filter: {name: envoy.filters.network.http_connection_manager, "+
		"subFilter: {name: envoy.filters.http.router}}}}}, "+
		"patch: {operation: INSERT_BEFORE, value: "+filter+"}}]")
	return strings.Replace(text, "networking.istio.io/v1\n", "networking.istio.io/v1alpha3\n", 1)
}

const (
	bufferHTTPFilter = "{name: envoy.filters.http.buffer, typed_config: " +
		"{'@type': type.googleapis.com/envoy.extensions.filters.http.buffer.v3.Buffer, max_request_bytes: 1024}}"
	authorizerHTTPFilter = "{name: envoy.filters.http.ext_authz, typed_config: " +
		"{'@type': type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthz, transport_api_version: V3, " +
		"grpc_service: {envoy_grpc: {cluster_name: 'outbound|9191||auth.guard.svc.cluster.local', authority: auth}}}}"
	authorizerSetting = "extensionProviders: [{name: auth, envoyExtAuthzGrpc: {service: auth.guard.svc.cluster.local, port: 9191}}]"
)

var (
	authorizerServer = meshtest.Namespaces("guard") + meshtest.Workload{Name: "guard/auth", Ports: "{containerPort: 9191}"}.String() +
		meshtest.Object("Service", "guard/auth", "selector: {app: auth}", "ports: [{name: grpc, port: 9191}]")
	customPolicy = meshtest.Object("AuthorizationPolicy", "shop/web", "selector: {matchLabels: {app: web}}",
		"action: CUSTOM", "provider: {name: auth}", "rules: [{}]")
	wasmFeature = "---\napiVersion: extensions.istio.io/v1alpha1\nkind: WasmPlugin\nmetadata: {namespace: shop, name: auth}\n" +
		"spec: {selector: {matchLabels: {app: web}}, url: 'file:///auth.wasm', " +
		"pluginConfig: {cluster: 'outbound|9191||auth.guard.svc.cluster.local'}}\n"
	trustDomainFeature = lawConfig("trustDomain: corp.example") + allowOnly("shop/cart", "corp.example/ns/shop/sa/web")

	exportedServer = meshtest.Workload{Name: "shop/docs", Ports: "{containerPort: 80}"}.String() + meshtest.Annotated(
		meshtest.Object("Service", "shop/docs", "selector: {app: docs}", "ports: [{name: http, port: 80}]"),
		"networking.istio.io/exportTo: '.,edge'")
	mirrorFeature = strings.Replace(publicRoute("shop/site", "www.example.com", "web"), "timeout: 10s",
		"mirrors: [{destination: {host: cart, port: {number: 80}}}]", 1)
	bucketEntry = meshtest.Object("ServiceEntry", "shop/bucket", "hosts: [bucket.example]", "resolution: DNS",
		"ports: [{number: 80, name: http, protocol: HTTP}]")
)

const opaqueFilter = "the filter can deny any request, and is not simulated"

var (
	unknownPods     = lawExceptions{noWorkloads: "the selected pods are unknown", istioOnly: "the selected pods are unknown"}
	unknownDecision = lawExceptions{everything: opaqueFilter, noWorkloads: opaqueFilter, istioOnly: opaqueFilter}
)

// dependentFeatures depend on pods or Services that a repository can lack, although it has a gateway.
var dependentFeatures = []lawFeature{
	{name: "inbound filter", requires: ingressFeature, adding: unknownPods,
		manifests: insertedFilter("shop/buffer", "app: web", "SIDECAR_INBOUND", bufferHTTPFilter),
		mistakes:  []lawMistake{{name: "after the router", right: "INSERT_BEFORE", wrong: "INSERT_AFTER", repairing: unknownPods}}},
	{name: "gateway filter", requires: ingressFeature + authorizerServer, hosts: []string{"auth.guard"}, adding: unknownDecision,
		manifests: insertedFilter("istio-system/auth", "app: ingress", "GATEWAY", authorizerHTTPFilter),
		mistakes:  []lawMistake{{name: "wrong port", right: "|9191|", wrong: "|9000|", repairing: unknownPorts}}},
	{name: "WasmPlugin", requires: ingressFeature + authorizerServer, manifests: wasmFeature, adding: unknownDecision,
		mistakes: []lawMistake{{name: "wrong port", right: "|9191|", wrong: "|9000|", repairing: unknownDecision}}},
	{name: "authorizer", requires: ingressFeature + authorizerServer, hosts: []string{"auth.guard"}, adding: unknownDecision,
		manifests: lawConfig(authorizerSetting) + customPolicy,
		mistakes:  []lawMistake{{name: "wrong port", right: "port: 9191", wrong: "port: 9000", repairing: unknownPorts}}},
	{name: "trust domain", requires: ingressFeature, manifests: trustDomainFeature, deniesRequests: true,
		mistakes: []lawMistake{{name: "other domain", right: "trustDomain: corp", wrong: "trustDomain: other"}}},
	{name: "private Services", requires: lawConfig("defaultServiceExportTo: [.]") + ingressGateway + exportedServer,
		manifests: publicRoute("shop/docs", "docs.example.com", "docs"), hosts: []string{"docs.shop"},
		mistakes: []lawMistake{{name: "host not served", right: "docs.example.com", wrong: "docs.example.org"}}},
	{name: "mirror", requires: ingressGateway, manifests: mirrorFeature, hosts: []string{"cart.shop"}},
	{name: "external backend", requires: ingressGateway + egressEntry, hosts: []string{"bucket.example"},
		manifests: publicRoute("shop/files", "files.example.com", "bucket.example") + bucketEntry,
		mistakes:  []lawMistake{{name: "no ServiceEntry", right: bucketEntry}}},
}

func gatewayAPIObject(kind, name string, spec ...string) string {
	return strings.Replace(meshtest.Object("HTTPRoute", name, spec...), "HTTPRoute", kind, 1)
}

// TestPartOfTheMesh checks edits in a repository that deploys namespace shop, but only configures the others.
func TestPartOfTheMesh(t *testing.T) {
	t.Chdir(t.TempDir())
	repository := meshtest.Namespaces("shop") + appWithService("shop/web") + ingressFeature
	inbound := insertedFilter("bank/buffer", "", "SIDECAR_INBOUND", bufferHTTPFilter)
	plain := meshtest.Namespace("bank")
	ambient := meshtest.Namespace("bank", "istio.io/dataplane-mode: ambient")
	guarded := meshtest.Namespaces("bank") + authorizerServer + strings.Replace(customPolicy, "shop", "bank", 1)
	namedAccount := allowOnly("bank/ledger", "corp.example/ns/shop/sa/web")
	private := meshtest.MeshConfig("defaultServiceExportTo: [.], defaultDestinationRuleExportTo: [.]")
	toLedger := publicRoute("bank/site", "bank.example.com", "ledger")
	toSubset := strings.Replace(toLedger, "host: ledger", "host: ledger, subset: v1", 1)
	delegating := meshtest.Object("VirtualService", "shop/root", "hosts: [bank.example.com]", "gateways: [edge/public]",
		"http: [{match: [{uri: {prefix: /pay}}], delegate: {name: pay, namespace: bank}}]")
	ingress := "---\napiVersion: networking.k8s.io/v1\nkind: Ingress\n" +
		"metadata: {namespace: bank, name: site, annotations: {kubernetes.io/ingress.class: istio}}\n" +
		"spec: {rules: [{host: bank.example.net, http: {paths: [{path: /pay, pathType: Prefix, " +
		"backend: {service: {name: ledger, port: {name: web}}}}]}}]}\n"
	listeners := gatewayAPIObject("ListenerSet", "shop/set", "parentRef: {name: shared, namespace: infra}",
		"listeners: [{name: http, port: 80, protocol: HTTP, hostname: set.example.net}]")
	toListeners := gatewayAPIObject("HTTPRoute", "shop/set", "parentRefs: [{kind: ListenerSet, name: set}]",
		"rules: [{backendRefs: [{name: web, port: 80}]}]")
	byHostname := gatewayAPIObject("HTTPRoute", "shop/ledger", "parentRefs: [{name: shared, namespace: infra}]",
		"rules: [{backendRefs: [{group: networking.istio.io, kind: Hostname, name: ledger.bank.svc.cluster.local, port: 80}]}]")
	toGateway := meshtest.Object("AuthorizationPolicy", "infra/deny", "action: DENY", "rules: [{}]",
		"targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: shared}]")
	atGateway := insertedFilter("istio-system/auth", "app: ingress", "GATEWAY", authorizerHTTPFilter)
	config := meshtest.MeshConfig
	for _, test := range []struct {
		name, base, head string
		want             int
		text             string
	}{
		{"filter in a namespace without workloads", "", inbound, noVerdict, "workloads of namespace bank"},
		{"filter in a namespace without injection", plain, plain + inbound, passes, ""},
		{"filter in ambient mode", ambient, ambient + inbound, passes, ""},
		{"filter in a new namespace", "", meshtest.Namespaces("bank") + inbound, passes, ""},
		{"filter for known pods", "", strings.Replace(inbound, "bank", "shop", 1), passes, ""},
		{"unchanged filter", inbound, inbound + publicRoute("shop/new", "new.example.com", "web"), passes, ""},
		{"filter for an unknown gateway", "", insertedFilter("istio-system/buffer", "istio: internal", "GATEWAY", bufferHTTPFilter),
			noVerdict, "gateway pods"},
		{"policy for an unknown Gateway", "", toGateway, noVerdict, "Gateway infra/shared"},
		{"authorizer's port", guarded + config(authorizerSetting), guarded + config(strings.Replace(authorizerSetting, "9191", "9000", 1)),
			noVerdict, "authorization provider auth"},
		{"authorizer's timeout", guarded + config(authorizerSetting),
			guarded + config(strings.Replace(authorizerSetting, "9191", "9191, timeout: 5s", 1)), passes, ""},
		{"unused authorizer", namedAccount + config(authorizerSetting), namedAccount + config(""), passes, ""},
		{"trust domain", namedAccount + config("trustDomain: corp.example"), namedAccount + config("trustDomain: new.example"),
			noVerdict, "trust domain"},
		{"trust domain with an alias", namedAccount + config("trustDomain: corp.example"),
			namedAccount + config("trustDomain: new.example, trustDomainAliases: [corp.example]"), passes, ""},
		{"route to a private Service", private + toLedger, private, breaks, "bank.example.com"},
		{"route to a private subset", private + toSubset, private, breaks, "bank.example.com"},
		{"default becomes public", private + toLedger, config("") + toLedger, passes, ""},
		{"default loses the only namespace for the gateway", config("defaultServiceExportTo: [., infra]"), private, breaks, "www.example.com"},
		{"default loses a namespace", config("defaultServiceExportTo: [., edge, audit]") + byHostname,
			config("defaultServiceExportTo: [., edge]") + byHostname, noVerdict, "narrows defaultServiceExportTo"},
		{"removed delegation", delegating, "", noVerdict, "delegate VirtualService bank/pay"},
		{"renamed delegation", delegating, strings.Replace(delegating, "name: root", "name: main", 1), passes, ""},
		{"first Ingress", "", ingress, passes, ""},
		{"Ingress with a port name", ingress, strings.Replace(ingress, "/pay", "/other", 1), breaks, "bank.example.net"},
		{"route of a ListenerSet", listeners + toListeners, listeners, breaks, "set.example.net"},
		{"Hostname backend", "", byHostname, passes, ""},
		{"filter's Service", "", atGateway, noVerdict, "Service guard/auth"},
		{"route behind a filter's Service", atGateway, atGateway + toLedger, passes, ""},
		{"port of an unknown authorizer", customPolicy + config(authorizerSetting),
			customPolicy + config(strings.Replace(authorizerSetting, "9191", "9000", 1)), noVerdict, "port 9000 of Service guard/auth"},
	} {
		t.Run(test.name, func(t *testing.T) {
			status, report := everything.diff(t, repository+test.base, repository+test.head, recommendedCheck)
			isFalseAlarm := test.want == passes && alarmingHeadline.MatchString(report)
			if status != test.want || isFalseAlarm || !strings.Contains(report, test.text) {
				t.Errorf("exit code %d, want %d and %q: %s", status, test.want, test.text, report)
			}
		})
	}
}

// TestOriginationAtUnknownGateway follows Istio's task "Egress Gateways with TLS Origination".
func TestOriginationAtUnknownGateway(t *testing.T) {
	t.Chdir(t.TempDir())
	origination := meshtest.Namespaces("shop") + appWithService("shop/web") +
		meshtest.Object("ServiceEntry", "shop/tax", "hosts: [tax.example]", "resolution: DNS",
			"ports: [{number: 80, name: http, protocol: HTTP}, {number: 443, name: https, protocol: HTTPS}]") +
		meshtest.Object("DestinationRule", "shop/tax", "host: tax.example",
			"trafficPolicy: {portLevelSettings: [{port: {number: 443}, tls: {mode: SIMPLE}}]}")
	write(t, "mesh.yaml", origination)
	expectReport(t, "lint", breaks, "MA1023")
	write(t, "route.yaml", gatewayAPIObject("HTTPRoute", "shop/tax", "parentRefs: [{name: egress, namespace: infra}]",
		"rules: [{backendRefs: [{group: networking.istio.io, kind: Hostname, name: tax.example, port: 443}]}]"))
	expectReport(t, "lint", passes, "No findings")
}
