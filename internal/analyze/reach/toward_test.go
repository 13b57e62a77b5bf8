package reach_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/analyze/reach"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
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
