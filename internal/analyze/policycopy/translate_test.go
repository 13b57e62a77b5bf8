package policycopy_test

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"
	security "istio.io/api/security/v1beta1"
	kyaml "sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func authorization(t *testing.T, text string) *security.AuthorizationPolicy {
	t.Helper()
	spec := &security.AuthorizationPolicy{}
	err := kyaml.Unmarshal([]byte(text), spec)
	if err != nil {
		t.Fatal(err)
	}
	return spec
}

// A waypoint sees the Service's port, where a sidecar sees the pod's.
func TestTranslate(t *testing.T) {
	ports := []policycopy.Port{{Service: 80, Target: 8080}, {Service: 81, Target: 8080}}
	for original, want := range map[string]string{
		`{selector: {matchLabels: {app: cart}}, rules: [{}]}`:             `rules: [{}]`,
		`rules: [{to: [{operation: {ports: ["8080"]}}]}]`:                 `rules: [{to: [{operation: {ports: ["80", "81"]}}]}]`,
		`rules: [{to: [{operation: {ports: ["9090"]}}]}]`:                 `{}`,
		`rules: [{to: [{operation: {notPorts: ["9090"]}}]}]`:              `rules: [{}]`,
		`rules: [{when: [{key: destination.port, values: ["80"]}]}]`:      `{}`,
		`rules: [{when: [{key: destination.port, notValues: ["8080"]}]}]`: `rules: [{when: [{key: destination.port, notValues: ["80", "81"]}]}]`,
	} {
		spec := authorization(t, original)
		got := policycopy.Translate(snapshot.NewBuilder().Build(), spec, ports)
		if !proto.Equal(got, authorization(t, want)) || !proto.Equal(spec, authorization(t, original)) {
			t.Errorf("%s: got %v, and the original is now %v", original, got, spec)
		}
	}
}

// An ALLOW policy without rules denies every request, and a DENY policy without rules denies none.
func TestHasEffect(t *testing.T) {
	for text, want := range map[string]bool{`{}`: true, `action: DENY`: false, `{action: DENY, rules: [{}]}`: true} {
		if policycopy.HasEffect(authorization(t, text)) != want {
			t.Errorf("%s: want %t", text, want)
		}
	}
}

const cartWithWaypoint = `---
{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {istio.io/dataplane-mode: ambient, istio.io/use-waypoint: waypoint}}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: waypoint, namespace: shop, labels: {mesh-audit/ambient-migration: "true"}}
spec: {gatewayClassName: istio-waypoint, listeners: [{name: mesh, port: 15008, protocol: HBONE}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cart, namespace: shop}
spec: {selector: {matchLabels: {app: cart}}, template: {metadata: {labels: {app: cart}}, spec: {containers: [{name: app, image: app}]}}}
---
{apiVersion: v1, kind: Service, metadata: {name: cart, namespace: shop}, spec: {selector: {app: cart}, ports: [{name: http, port: 80}]}}
`

func TestDifferences(t *testing.T) {
	const format = `---
apiVersion: security.istio.io/v1
kind: AuthorizationPolicy
metadata: {namespace: shop, name: %s}
spec: {%s, rules: [{from: [{source: {namespaces: [%s]}}]}]}
`
	original := fmt.Sprintf(format, "clients", "selector: {matchLabels: {app: cart}}", "web")
	copyFor := func(clients string) string {
		return fmt.Sprintf(format, `clients-at-cart, labels: {mesh-audit/ambient-migration: "true"}`,
			`targetRefs: [{group: "", kind: Service, name: cart}]`, clients)
	}
	for name, c := range map[string]struct {
		policies string
		want     int
	}{
		"equal":                               {original + copyFor("web"), 0},
		"client revoked only in the original": {original + copyFor("web, admin"), 1},
		"copy without an original":            {copyFor("admin"), 0},
	} {
		got := policycopy.Differences(mesh.New(meshtest.Load(t, cartWithWaypoint+c.policies)[0]))
		if len(got) != c.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
