package reach_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

func TestToward(t *testing.T) {
	to := func(subset, match string) string {
		return "{match: [{" + match + "}], route: [{destination: {host: cart, subset: " + subset + "}}]}"
	}
	routes := object("VirtualService", "shop/web", "hosts: [a.example.com]", "gateways: [public]", "http: ["+strings.Join([]string{
		to("header", "uri: {exact: /a}, headers: {beta: {exact: 'on'}}"), to("get", "uri: {exact: /b}, method: {exact: GET}"),
		to("rest", "uri: {exact: /b}"), to("shadowed", "uri: {exact: /b}, method: {exact: PUT}"),
	}, ", ")+"]")
	network := dataplane.New(mesh.New(meshtest.Load(t, shop+routes)[0]))
	gateway := network.Pod(dataplane.Source{Namespace: "shop", Workload: "ingress"}).Proxy()
	for subset, want := range map[string]string{"header": " /a map[Beta:[on]]", "rest": "PUT /b map[]", "shadowed": ""} {
		var got []string
		for call := range reach.Toward(network, gateway, func(cluster string) bool { return strings.Contains(cluster, "|"+subset+"|") }) {
			got = append(got, fmt.Sprint(call.Method, " ", call.Path, " ", call.Header))
		}
		if want == "" && len(got) > 0 || want != "" && !slices.Contains(got, want) {
			t.Errorf("subset %s: got %q, want %q", subset, got, want)
		}
	}
}

func TestIndexedEntrancesEqualAFullSearch(t *testing.T) {
	meshtest.ShareShortLists(t)
	compared := 0
	for seed := range meshtest.Seeds(3, 30) {
		network := dataplane.New(mesh.New(meshtest.Load(t, meshtest.Teams(seed, 1)...)[0]))
		for _, proxy := range network.Mesh.Views[0].Proxies {
			config := network.EnvoyOf(proxy, calls.Outbound)
			clusters := map[string]bool{}
			for entrance := range network.Analyzer.Entrances(config, func(name string) bool { return name != "" }) {
				clusters[entrance.Clusters[len(entrance.Clusters)-1]] = true
			}
			for cluster := range clusters {
				want := slices.Collect(network.Analyzer.Entrances(config, func(name string) bool { return name == cluster }))
				if got := slices.Collect(reach.EntrancesTo(network, proxy, cluster)); !reflect.DeepEqual(got, want) {
					t.Errorf("seed %d, %s to %s: got %v, want %v", seed, proxy.Name, cluster, got, want)
				}
				compared++
			}
		}
	}
	if compared == 0 {
		t.Error("the meshes have no routes")
	}
}
