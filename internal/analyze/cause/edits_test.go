package cause_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// fixRow has a cause, as "Kind namespace/name field word", and its expected fixes, as "Kind name field += YAML" separated by "; ".
type fixRow struct{ manifests, cause, want string }

func (f fixture) parseCause(text string) *result.Cause {
	parts := append(strings.Fields(text), "", "")
	for _, table := range f.mesh.Snapshot.Tables() {
		for m := range table.All() {
			if m.Kind == parts[0] && m.Namespace+"/"+m.Name == parts[1] {
				return &result.Cause{Object: m.Ref(), Field: parts[2], Word: parts[3]}
			}
		}
	}
	f.t.Fatalf("no resource for %q", text)
	return nil
}

// checkFixes asks for the fixes of an HTTP request to port 80 that ends at a workload's proxy. The cluster can be empty.
func checkFixes(t *testing.T, workload, cluster string, rows []fixRow) {
	t.Helper()
	for _, r := range rows {
		f, name := open(t, r.manifests, nil), envoy.ParseClusterName(cluster)
		site := cause.Site{Proxy: f.proxy(workload), Cluster: name, Host: name.Host, Asked: "New.example", Port: 80, HTTP: true}
		var fixes []string
		for _, fix := range f.Edits(f.parseCause(r.cause), site) {
			fixes = append(fixes, locate(fix.Object, fix.Field)+" += "+fix.YAML)
			if (fix.Field == "") != (fix.Text == "a new object") {
				t.Errorf("%s: the fix for field %q is described as %q", r.cause, fix.Field, fix.Text)
			}
		}
		if got := strings.Join(fixes, "; "); got != r.want {
			t.Errorf("%s:\n got %q\nwant %q", r.cause, got, r.want)
		}
	}
}

func TestVisibilityFixes(t *testing.T) {
	const exported = `Service cart metadata.annotations += networking.istio.io/exportTo: ".,front"`
	selector := meshtest.MeshConfig("discoverySelectors: [{matchLabels: {a: b}, " +
		"matchExpressions: [{key: c, operator: In, values: [d]}, {key: e, operator: Exists}]}]")
	checkFixes(t, "web", cartCluster, []fixRow{
		{privateCart, "Service shop/cart exportTo", exported},
		{shop + meshtest.MeshConfig("defaultServiceExportTo: [.]"), "ConfigMap istio-system/istio defaultServiceExportTo", exported},
		{shop + object("Sidecar", "front/own", "egress: [{hosts: [./*]}]"), "Sidecar front/own spec.egress[0].hosts",
			"Sidecar own spec.egress[0].hosts += - shop/" + cartHost},
		{shopWith("front, labels: {", "front, labels: {a: b, c: d, e: f, ") + selector, "Service shop/cart",
			"Namespace shop metadata.labels += a: \"b\"\nc: \"d\"\ne: \"true\""},
		{shop + policy(), "AuthorizationPolicy shop/a spec.rules", ""},
	})
	for kind, spec := range map[string]string{"VirtualService": toCart, "ServiceEntry": "ports: [{name: http, number: 80}]"} {
		exportedTo := func(list string) string {
			return shop + object(kind, "shop/a", "hosts: [a.example], exportTo: ["+list+"]", spec)
		}
		hidden := kind + " shop/a spec.exportTo"
		checkFixes(t, "web", cartCluster, []fixRow{
			{exportedTo("."), hidden, kind + " a spec.exportTo += - front"},
			{exportedTo(""), hidden, kind + " a spec.exportTo += - .\n- front"},
			{exportedTo("., frnt"), hidden, kind + ` a spec += exportTo: [".", "front"]`},
		})
	}
}

func TestPortFixes(t *testing.T) {
	const ports = "Service shop/cart spec.ports"
	moved, route := shopWith("port: 80,", "port: 81,"), object("VirtualService", "shop/a", "hosts: [cart]", toCart)
	checkFixes(t, "web", cartCluster, []fixRow{
		{shopWith("name: http", "name: tcp"), ports, "Service cart spec.ports[0] += appProtocol: http"},
		{moved + route, ports, "VirtualService a spec.http[0].route[0].destination.port += number: 81"},
		{moved + object("HTTPRoute", "shop/a", "parentRefs: [{group: '', kind: Service, name: cart}]",
			"rules: [{backendRefs: [{name: cart, port: 80}]}]"), ports, "HTTPRoute a spec.rules[0].backendRefs[0] += port: 81"},
		{shop + route, "VirtualService shop/a spec.http",
			"VirtualService a spec.http += - route: [{destination: {host: " + cartHost + ", port: {number: 80}}}]"},
		{shop + object("NetworkPolicy", "shop/a", "podSelector: {}, ingress: [{from: [{podSelector: {}}]}, {ports: [{port: 8080}]}]"),
			"NetworkPolicy shop/a spec.ingress hbone-blocked", "NetworkPolicy a spec.ingress[1].ports += - {port: 15008, protocol: TCP}"},
	})
}

func TestSubsetFixes(t *testing.T) {
	const subsets, added = "DestinationRule shop/cart spec.subsets", "DestinationRule cart spec.subsets += "
	elsewhere := object("DestinationRule", "edge/a", "host: "+cartHost, "subsets: [{name: v1, labels: {track: old}}]")
	checkFixes(t, "web", v1Cluster, []fixRow{
		{shop + cartRule(""), subsets, added + `- {name: v1, labels: {version: "v1"}}`},
		{shop + cartRule("") + elsewhere, subsets, added + `- {name: v1, labels: {track: "old"}}`},
		{shopWith(cartPods, "") + cartRule(""), subsets, ""},
		{shop + elsewhere, "Service shop/cart", "DestinationRule a metadata += namespace: shop; DestinationRule a metadata += namespace: front"},
	})
	f := open(t, shop, nil)
	fix := cause.NewRule(f.mesh.Views[0], f.Service(f.proxy("web"), cartHost), 80, "cart", "v2")
	if want := "- {name: cart, labels: {app: \"cart\"}}\n  - {name: v2, labels: {version: \"v2\"}}"; !strings.HasSuffix(fix.YAML, want) {
		t.Errorf("got %s, want the subsets %s", fix.YAML, want)
	}
}

func TestGatewayFixes(t *testing.T) {
	routed := shop + gateway + object("VirtualService", "shop/a", "hosts: [new.example]", toCart)
	checkFixes(t, "ingress", "", []fixRow{
		{routed, "VirtualService shop/a spec.gateways", "VirtualService a spec.gateways += - edge/public"},
		{routed, "VirtualService shop/a spec.hosts", "Gateway public spec.servers[0].hosts += - shop/new.example"},
		{routed, "VirtualService shop/a spec.hosts host-shadowed", ""},
		{routed, "VirtualService shop/a spec.hosts delegate-with-hosts", "VirtualService a spec += hosts: []"},
		{routed + object("VirtualService", "shop/b", "hosts: [new.example], http: [{redirect: {uri: /}}]"),
			"VirtualService shop/a spec.http", `VirtualService a spec.http += - {"redirect":{"uri":"/"}}`},
		{routed, "Gateway edge/public spec.servers no-server", "Gateway public spec.servers[0].hosts += - new.example"},
		{shopWith("port: 80}", "port: 81}") + gateway, "Service edge/ingress spec.ports",
			"Service ingress spec.ports += - {name: http-80, port: 80}"},
		{shopWith("{app: ingress}", "{app: ingres}"), "Service edge/ingress spec.selector", `Service ingress spec += selector: {app: "ingress"}`},
	})
}

func TestGatewayAPIFixes(t *testing.T) {
	allowing := func(namespaces string) string {
		return shop + gatewayAPI("Gateway", "edge/api", "gatewayClassName: istio",
			"listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {"+namespaces+"}}}]") +
			object("HTTPRoute", "front/a",
				"parentRefs: [{namespace: edge, name: api}], rules: [{backendRefs: [{namespace: shop, name: cart, port: 80}]}]")
	}
	const listeners = snapshot.GatewayKind + " edge/api"
	checkFixes(t, "api", "", []fixRow{
		{allowing("from: Same"), listeners, "Gateway api spec.listeners[0].allowedRoutes.namespaces += from: All"},
		{allowing("from: Selector, selector: {matchLabels: {a: b}}"), listeners, `Namespace front metadata.labels += a: "b"`},
		{allowing("from: All"), "HTTPRoute front/a spec.rules[0].backendRefs[0]", `ReferenceGrant front-cart += ` +
			`apiVersion: gateway.networking.k8s.io/v1beta1
kind: ReferenceGrant
metadata: {name: front-cart, namespace: shop}
spec:
  from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: front}]
  to: [{group: "", kind: Service, name: cart}]`},
	})
}
