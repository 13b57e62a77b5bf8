package dataplane_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// The expected values follow Kubernetes' pkg/proxy/topology.go. A node's first letter is its zone.
func TestKubeProxyTrafficDistribution(t *testing.T) {
	for _, c := range []struct{ distribution, client, want string }{
		{"PreferClose", "a1", "a1 a2"},
		{"PreferSameZone", "b1", "b1"},
		{"PreferSameZone", "c1", "a1 a2 b1"},
		{"PreferSameNode", "a2", "a2"},
		{"PreferSameNode", "a3", "a1 a2"},
		{"PreferSameNode", "c1", "a1 a2 b1"},
		{"PreferSameZone, internalTrafficPolicy: Local", "a1", "a1"},
		{"PreferSameZone, internalTrafficPolicy: Local", "a3", ""},
	} {
		const pod = "---\napiVersion: v1\nkind: Pod\nmetadata: {namespace: shop, name: %s, labels: {app: %s, " + meshtest.NoSidecar + "}}\n" +
			"spec: {nodeName: %s, containers: [{name: app, image: app}]}\n"
		text := meshtest.Namespaces("shop") + fmt.Sprintf(pod, "job", "job", c.client) +
			object("Service", "shop/cart", "selector: {app: cart}", "ports: [{name: http, port: 80}]", "trafficDistribution: "+c.distribution)
		for i, node := range []string{"a1", "a2", "b1", "a3", "c1"} {
			text += fmt.Sprintf("---\napiVersion: v1\nkind: Node\nmetadata: {name: %s, labels: {topology.kubernetes.io/zone: %c}}\n", node, node[0])
			if i < 3 {
				text += fmt.Sprintf(pod, node, "cart", node)
			}
		}
		paths, err := dataplane.New(mesh.New(meshtest.Load(t, text)[0])).Trace(jobToCart)
		var nodes []string
		for _, path := range paths {
			if !path.Outcome.Failed() {
				nodes = append(nodes, path.Last().Flow.At.Node)
			}
		}
		if slices.Sort(nodes); err != nil || strings.Join(nodes, " ") != c.want {
			t.Errorf("%+v: got %v, %v", c, nodes, err)
		}
	}
}
