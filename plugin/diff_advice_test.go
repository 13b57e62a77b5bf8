package plugin_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

var headlessDatabase = meshtest.Object("Service", "data/db", "clusterIP: None, selector: {app: db}, ports: [{name: tcp, port: 5432}]") +
	meshtest.Object("StatefulSet", "data/db", "serviceName: db, replicas: 2, selector: {matchLabels: {app: db}}",
		"template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: db}]}}")

func TestConnectionToOwnPodIsNotKeptAccess(t *testing.T) {
	allowing := func(namespaces string) string {
		return registryOnlyMesh + headlessDatabase + meshtest.Object("AuthorizationPolicy", "data/db", "selector: {matchLabels: {app: db}}",
			"rules: [{from: [{source: {namespaces: ["+namespaces+"]}}]}]")
	}
	for kept, want := range map[string]bool{"shop": false, "data": true} {
		_, output := diffManifests(t, allowing(kept+", ops"), allowing(kept), "--all")
		if !strings.Contains(output, "still allowed") || strings.Contains(output, "= data/") != want {
			t.Errorf("%s stays allowed: data/db must keep access: %t\n%s", kept, want, output)
		}
	}
}

func TestAdviceNamesTheResourceToEdit(t *testing.T) {
	calling := func(url string) string { return workerKinds["Deployment"](withEnv("URL", url)) }
	worker := calling("http://stock.data")
	rollout := workerKinds["Rollout"](withEnv("URL", "http://stock.data"))
	renamed := strings.Replace(rollout, "Name: worker", "Name: jobs", 1)
	allows := func(account string) string {
		return meshtest.Object("AuthorizationPolicy", "data/stock", "selector: {matchLabels: {app: stock}}",
			"rules: [{from: [{source: {serviceAccounts: ["+account+"]}}]}]")
	}
	denyAll := meshtest.Object("AuthorizationPolicy", "data/deny-all", "action: ALLOW")
	strict := meshtest.Object("PeerAuthentication", "data/default", "mtls: {mode: STRICT}")
	alias := meshtest.Object("Service", "data/alias", "type: ExternalName, externalName: gone.data.svc.cluster.local")
	canary := customResource("flagger.app/v1beta1", "Canary", "shop/worker",
		"targetRef: {apiVersion: apps/v1, kind: Deployment, name: worker}, service: {port: 80}")
	gateway := customResource("gateway.networking.k8s.io/v1", "Gateway", "shop/public",
		"gatewayClassName: istio, listeners: [{name: http, port: 80, protocol: HTTP}]")
	route := func(name, backend string) string {
		return gateway + customResource("gateway.networking.k8s.io/v1", "HTTPRoute", name,
			"parentRefs: [{name: public, namespace: shop}], hostnames: [a.example.com], rules: [{backendRefs: [{port: 80, "+backend+"}]}]")
	}
	versioned := func(version string) string {
		return strings.Replace(worker, "{labels: {", "{labels: {version: "+version+", ", 1) +
			meshtest.Object("Service", "shop/worker", "selector: {app: worker}, ports: [{name: http, port: 80}]") +
			meshtest.Object("DestinationRule", "shop/worker", "host: worker, subsets: [{name: v1, labels: {version: v1}}]") +
			meshtest.Object("VirtualService", "shop/worker", "hosts: [worker], http: [{route: [{destination: {host: worker, subset: v1}}]}]")
	}
	granted := customResource("gateway.networking.k8s.io/v1beta1", "ReferenceGrant", "data/shop",
		"from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: shop}], to: [{group: '', kind: Service}]")
	const unlabeled = "---\napiVersion: v1\nkind: Namespace\nmetadata: {name: crm}\n"
	const grant = "+apiVersion: gateway.networking.k8s.io/v1beta1 +kind: ReferenceGrant +metadata: {name: shop-stock, namespace: data}"
	const blamesRollout = "Cause: Rollout shop/worker changed: spec.template.spec.serviceAccountName: worker -> jobs"
	location := regexp.MustCompile(` \(\S+:\d+\)`)
	for name, c := range map[string]struct{ before, after, want string }{
		"typo":            {"", calling("http://stocks.data"), "Next: Correct the host in Deployment shop/worker. Did you mean stock.data?"},
		"wrong namespace": {"", calling("http://stock.shop.svc"), "Correct the host in Deployment shop/worker, or add the Service"},
		"unknown host":    {"", calling("http://nothing.data.svc"), "Next: Correct the host in Deployment shop/worker, or add the Service"},
		"dangling alias":  {alias, alias + calling("http://alias.data"), "detail: Service data/alias spec.externalName"},
		"no injection": {strict, strict + unlabeled + strings.Replace(worker, "shop", "crm", 1),
			"detail: Namespace crm"},
		"default deny":     {denyAll, denyAll + worker, "+kind: AuthorizationPolicy +metadata: {name: worker-to-stock-80,"},
		"new default deny": {"", denyAll, "Next: Correct or remove AuthorizationPolicy data/deny-all."},
		"own policy": {denyAll + allows("shop/web"), denyAll + allows("shop/web") + worker,
			"Next: To keep the change, apply the patch, which edits AuthorizationPolicy data/stock."},
		"canary": {
			allows("shop/web"), allows("shop/web") + worker + canary, "apply the patch, which edits AuthorizationPolicy data/stock.",
		},
		"new backend":    {route("shop/site", "name: web"), route("shop/site", "name: stock, namespace: data"), grant},
		"new route":      {gateway, route("shop/site", "name: stock, namespace: data"), grant},
		"rejected route": {gateway, route("data/site", "name: stock"), "Next: Add an allowedRoutes selector for namespaces shop and data to"},
		"denied backend": {denyAll + granted + route("shop/site", "name: web"),
			denyAll + granted + route("shop/site", "name: stock, namespace: data"), "It lets shop/public-istio reach data/stock on port 80."},
		"subset": {versioned("v1"), versioned("v2"), "Next: Correct or revert the edit to Deployment shop/worker."},
		"serviceName": {headlessDatabase, strings.Replace(headlessDatabase, "serviceName: db", "serviceName: pg", 1),
			"Cause: StatefulSet data/db changed: spec.serviceName: db -> pg detail: Service data/db"},
		"Rollout":                  {allows("shop/worker") + rollout, allows("shop/worker") + renamed, blamesRollout},
		"Rollout and another edit": {allows("shop/worker") + rollout, allows("shop/worker") + renamed + strict, blamesRollout},
	} {
		t.Run(name, func(t *testing.T) {
			status, output := diffManifests(t, registryOnlyMesh+c.before, registryOnlyMesh+c.after, "--fail-on", "unreachable")
			text := location.ReplaceAllString(strings.Join(strings.Fields(output), " "), "")
			if status != 1 || !strings.Contains(text, c.want) || strings.Contains(text, "invalid IP") {
				t.Errorf("exit status %d, want 1 and %q\n%s", status, c.want, output)
			}
		})
	}
}
