package coverage_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

var ambientShop = strings.Replace(shop, "istio-injection: enabled", meshtest.Ambient, 1)

func TestMissingAmbientWorkloads(t *testing.T) {
	const missing = "namespace pay that are not in the input"
	pay := meshtest.Namespace("pay", meshtest.Ambient)
	checkEdits(t, ambientShop+pay, []edit{
		{"policy for known pods", "", object("AuthorizationPolicy", "shop/deny"), passes},
		{"policy for unknown pods", "", object("AuthorizationPolicy", "pay/deny"), blocks(missing)},
		{"policy for a Service", "", object("AuthorizationPolicy", "pay/deny", "targetRefs: [{kind: Service, name: api}]"), blocks(missing)},
		{"mutual TLS", "", object("PeerAuthentication", "pay/strict", "mtls: {mode: STRICT}"), blocks(missing)},
		{"JWT", "", object("RequestAuthentication", "pay/jwt"), blocks(missing)},
		{"leaves the mesh", pay, meshtest.Namespace("pay"), blocks(missing)},
		{"moves to sidecars without policies", pay, meshtest.Namespaces("pay"), passes},
	})
}

func TestWaypoints(t *testing.T) {
	route := object("VirtualService", "shop/cart", "hosts: [cart], http: [{route: [{destination: {host: cart}}]}]")
	rule := object("DestinationRule", "shop/cart", "host: cart")
	service := meshtest.Namespace("shop", meshtest.Ambient, meshtest.UseWaypoint) +
		object("Service", "shop/cart", "selector: {app: cart}, ports: [{name: http, port: 80}]")
	pods, waypoint := meshtest.Workload{Name: "shop/cart"}.String(), meshtest.Waypoint("shop/waypoint")
	checkEdits(t, service+pods+waypoint, []edit{{"complete input", "", route, passes}})
	checkEdits(t, service+pods+strings.Replace(waypoint, "istio-waypoint", "other", 1), []edit{
		{"waypoint of another class", "", route, blocks("waypoint shop/waypoint")},
	})
	checkEdits(t, service+waypoint, []edit{
		{"route without clients", "", route, blocks("no client in ambient mode")},
		{"rule without clients", "", rule, blocks("no client in ambient mode")},
	})
}

func TestCNIPolicies(t *testing.T) {
	policy := func(namespace string) string {
		return manifest("cilium.io/v2", "CiliumNetworkPolicy", "name: ports, namespace: "+namespace,
			"spec: {endpointSelector: {}, ingress: [{}]}")
	}
	checkEdits(t, shop+policy("shop"), []edit{{"same namespace", "istio-injection: enabled", meshtest.Ambient, blocks("15008")}})
	checkEdits(t, shop+policy("data"), []edit{{"other namespace", "istio-injection: enabled", meshtest.Ambient, passes}})
}

func TestNodeAgents(t *testing.T) {
	daemonSet := func(name, container string) string {
		return manifest("apps/v1", "DaemonSet", "namespace: istio-system, name: "+name, "spec: {selector: {matchLabels: {app: "+name+"}}, "+
			"template: {metadata: {labels: {app: "+name+"}}, spec: {nodeSelector: {}, containers: [{image: a, "+container+"}]}}}")
	}
	ztunnel := daemonSet("ztunnel",
		"name: istio-proxy, args: [proxy, ztunnel], env: [{name: XDS_ADDRESS, value: 'istiod.istio-system.svc:15012'}]")
	cni := daemonSet("istio-cni-node", "name: install-cni")
	nodes := manifest("v1", "Node", "name: a, labels: {pool: a}", "") + manifest("v1", "Node", "name: b", "")
	istiod := installation("profile: ambient, components: {cni: {enabled: false}, ztunnel: {enabled: false}}")
	checkEdits(t, ambientShop+istiod+ztunnel+cni+nodes, []edit{
		{"no ztunnel", ztunnel, "", blocks("ztunnel is removed")},
		{"no CNI plugin", cni, "", blocks("istio-cni is removed")},
		{"unknown istiod", "'istiod.", "'istiod-canary.", blocks("matches no istiod")},
		{"full name of istiod", ".svc:", ".svc.cluster.local:", passes},
		{"node without ztunnel", "nodeSelector: {}", "nodeSelector: {pool: a}", blocks("Node b")},
	})
}
