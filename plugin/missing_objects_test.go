package plugin_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// The revision "new" reads an external authorizer and its outbound policy from a shared ConfigMap.
var installationExtras = []string{
	`{apiVersion: v1, kind: ConfigMap, metadata: {name: shared, namespace: istio-system}, data: {mesh: '{` + registryOnly + `,
  extensionProviders: [{name: gate, envoyExtAuthzHttp: {service: cart.shop.svc.cluster.local, port: 80}}]}'}}`,
	`{apiVersion: security.istio.io/v1, kind: AuthorizationPolicy, metadata: {name: gate, namespace: shop},
  spec: {action: CUSTOM, provider: {name: gate}, rules: [{to: [{operation: {paths: [/admin]}}]}]}}`,
	`{apiVersion: v1, kind: Service, metadata: {name: istiod-new, namespace: istio-system},
  spec: {clusterIP: 10.96.0.2, selector: {app: istiod, istio.io/rev: new},
    ports: [{name: https-dns, port: 15012}, {name: https-webhook, port: 443, targetPort: 15017}]}}`,
}

// TestMissingObjectsCauseNoCrash deletes each object of an installation in turn.
func TestMissingObjectsCauseNoCrash(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	installation := upgradeMesh{
		installed: []string{"old", "new"}, running: "new", tags: map[string]string{"default": "old", "stable": "new"},
		namespaceLabel: "istio.io/rev: stable", flag: "{name: SHARED_MESH_CONFIG, value: shared}",
	}
	gateways := []string{""}
	if meshtest.Thorough() {
		gateways = append(gateways, "injected", "istio", "istio-waypoint")
	}
	for _, installation.gateway = range gateways {
		objects := append(installation.cluster(), installationExtras...)
		complete := writeMesh(t, objects)
		for i, object := range objects {
			partial := writeMesh(t, slices.Delete(slices.Clone(objects), i, i+1))
			for _, command := range [][]string{
				{"scope", "-f", partial}, {"lint", "-f", partial}, {"suggest", "-f", partial}, {"capacity", "-f", partial},
				{"access", "-f", partial}, {"explain", "shop/web", "http://cart/admin", "-f", partial},
				{"diff", complete, partial}, {"diff", partial, complete},
			} {
				_, stdout, stderr := run(t, command...)
				if strings.Contains(stderr, "because of a bug") || stdout+stderr == "" {
					t.Errorf("%s without %s:\n%s", command[0], object, stderr)
				}
			}
		}
	}
}
