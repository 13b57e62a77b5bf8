package sidecaronly

import (
	"fmt"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

func TestWhatOnlyASidecarApplies(t *testing.T) {
	base := meshtest.Namespaces("front", "shop") +
		meshtest.Workload{Name: "front/web"}.String() + meshtest.Workload{Name: "shop/cart"}.String() +
		meshtest.Object("Service", "shop/cart", "selector: {app: cart}, ports: [{name: http, port: 80}]") +
		meshtest.Object("Service", "kube-system/dns", "ports: [{name: tcp, port: 53}]")
	route := func(fields string, more ...string) string {
		return meshtest.Object("VirtualService", "shop/r",
			append(more, "hosts: [cart], http: [{route: [{destination: {host: cart}}], "+fields+"}]")...)
	}
	filter := func(fields string) string {
		return meshtest.Object("EnvoyFilter", "istio-system/f", "configPatches: [{applyTo: CLUSTER, "+fields+"}]")
	}
	const merge = "patch: {operation: MERGE, value: {connect_timeout: 1s}}"
	const pool = "trafficPolicy: {connectionPool: {tcp: {maxConnections: 1}}}"
	for added, want := range map[string]string{
		route("match: [{uri: {prefix: /}}]"):           "",
		route("match: [{uri: {prefix: /api}}]"):        "cart at waypoint: true",
		route("timeout: 1s"):                           "cart at waypoint: true",
		route("timeout: 1s", "exportTo: [.]"):          "",
		route("match: [{sourceLabels: {app: other}}]"): "",
		route("match: [{sourceNamespace: front}]"):     "cart at waypoint: false",

		meshtest.Object("DestinationRule", "istio-system/r", `host: "*.local"`, pool):            "cart at waypoint: true",
		meshtest.Object("DestinationRule", "front/r", "host: cart.shop.svc.cluster.local", pool): "cart at waypoint: false",

		filter(merge): "f",
		filter(merge + ", match: {context: GATEWAY}"):            "",
		filter(merge + ", match: {proxy: {proxyVersion: ^1.9}}"): "",
		filter("patch: {operation: ADD, value: {name: limits}}"): "",
	} {
		view := mesh.New(meshtest.Load(t, base+added)[0]).Views[0]
		web := view.Proxies[0]
		var got string
		for _, rule := range New(view).Rules(web) {
			got += fmt.Sprint(rule.Service.Name, " at waypoint: ", rule.ReadByWaypoint(view, "shop"))
		}
		for _, f := range New(view).Filters(web) {
			got += f.Name
		}
		if got != want {
			t.Errorf("got %q, want %q for\n%s", got, want, added)
		}
	}
}
