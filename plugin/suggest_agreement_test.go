package plugin_test

import (
	"bytes"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// wildcardSite has the applications web, cart and next in shop, and a gateway that routes every host to one of them.
func wildcardSite(backend string) string {
	m := &generatedMesh{manifests: meshtest.Namespaces("shop", "edge") + meshtest.GatewayWorkload("edge/ingress") +
		meshtest.Object("Service", "edge/ingress", "selector: {app: ingress}, ports: [{name: http, port: 80}]") +
		meshtest.Object("Gateway", "edge/in", "selector: {app: ingress}",
			"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}]") +
		meshtest.Object("VirtualService", "shop/site", "hosts: ['*'], gateways: [edge/in]",
			"http: [{route: [{destination: {host: "+backend+"}}]}]")}
	for _, name := range []string{"web", "cart", "next"} {
		m.server(name, "shop")
	}
	return m.manifests
}

func expectDiff(t *testing.T, want int, base, head string, flags ...string) {
	t.Helper()
	var out bytes.Buffer
	args := append([]string{"diff", savedAs(t, "base.yaml", []byte(base)), savedAs(t, "head.yaml", []byte(head))}, flags...)
	if got := plugin.Main(t.Context(), args, genericiooptions.IOStreams{Out: &out, ErrOut: &out}); got != want {
		t.Errorf("exit code %d, want %d\n%s", got, want, &out)
	}
}

func TestTrafficThatSidecarsCannotAffect(t *testing.T) {
	base := wildcardSite("cart")
	head := base + meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: [./*]}]") +
		meshtest.Object("Sidecar", "shop/web", "workloadSelector: {labels: {app: web}}, egress: [{hosts: [./cart.shop.svc.cluster.local]}]")
	for record, want := range map[string]int{
		"edge,ingress,cart.shop": 0, "unknown,unknown,next.shop": 0, "shop,debug,next.shop": 0, "shop,debug,cart.shop": 0,
		"edge,ingress,unknown": 0, "shop,web,ingress.edge": 1, "shop,web-v1,next.shop": 3, "shop,debug,ingress.edge": 3, "shop,web,unknown": 3,
	} {
		t.Run(record, func(t *testing.T) {
			expectDiff(t, want, base, head, "--fail-on", "lost", "--traffic", savedAs(t, "traffic.csv", []byte("shop,web,cart.shop\n"+record)))
		})
	}
}

// istiod removes a filtered gateway's cluster before it updates the route (istio/istio#29131).
func TestFilteredGatewaySwitchesBackend(t *testing.T) {
	const flag = "PILOT_FILTER_GATEWAY_CLUSTER_CONFIG="
	kept := meshtest.Object("VirtualService", "shop/old", "hosts: [old.example], gateways: [edge/in]",
		"http: [{route: [{destination: {host: cart}}]}]")
	expectDiff(t, 1, wildcardSite("cart"), wildcardSite("next"), "--fail-on", "unsafe-order", "--set-env", flag+"true")
	expectDiff(t, 0, wildcardSite("cart"), wildcardSite("next"), "--fail-on", "unsafe-order", "--set-env", flag+"false")
	expectDiff(t, 0, wildcardSite("cart")+kept, wildcardSite("next")+kept, "--fail-on", "unsafe-order", "--set-env", flag+"true")
}

// Flagger has no sidecar, so STRICT blocks its webhooks (fluxcd/flagger#239).
func TestFlaggerWebhook(t *testing.T) {
	strict := meshtest.Object("PeerAuthentication", "shop/default", "mtls: {mode: STRICT}")
	base := wildcardSite("cart") + meshtest.Workload{Name: "shop/pay"}.String() +
		"---\n{apiVersion: flagger.app/v1beta1, kind: Canary, metadata: {name: pay, namespace: shop}, spec: {service: {port: 80}, " +
		"targetRef: {kind: Deployment, name: pay}, analysis: {webhooks: [{url: 'http://next.shop/'}]}}}\n"
	for flagger, want := range map[string]int{"istio-system/flagger": 1, "istio-system/other": 1, "shop/flagger": 0} {
		mesh := base + meshtest.Workload{Name: flagger}.String()
		expectDiff(t, want, mesh, mesh+strict, "--fail-on", "lost")
	}
}

func TestOnlyAppliedPatchesAreCredited(t *testing.T) {
	mesh := savedAs(t, "mesh.yaml", []byte(wildcardSite("cart")+meshtest.Object("Service", "shop/db", "ports: [{name: tcp, port: 5432}]")+
		meshtest.Object("Service", "shop/auto", "ports: [{port: 81}]")+
		meshtest.Object("EnvoyFilter", "shop/log", "configPatches: [{applyTo: HTTP_FILTER, match: {context: SIDECAR_OUTBOUND}, "+
			"patch: {operation: INSERT_FIRST, value: {name: log}}}]")))
	for host, want := range map[string]bool{"auto": true, "db": false} {
		text := stdoutOf(t, "scope", "shop/web", "-f", mesh, "--host", host+".shop.svc.cluster.local")
		if bytes.Contains(text, []byte("patched by")) != want {
			t.Errorf("%s:\n%s", host, text)
		}
	}
}
