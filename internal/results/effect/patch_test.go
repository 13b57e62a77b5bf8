package effect_test

import (
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

func TestSignificantPatch(t *testing.T) {
	pod := func(spec string) string { return "{metadata: {name: web}, spec: {template: {spec: " + spec + "}}}" }
	for _, c := range []struct {
		kind, name, patch string
		significant       bool
	}{
		{"Deployment", "web", pod("{containers: [{name: app, image: a, env: [{name: A}]}], tolerations: []}"), false},
		{"Deployment", "web", "{metadata: {annotations: {a: b}}, spec: {replicas: 2, strategy: {type: Recreate}}}", false},
		{"Deployment", "web", "[{op: add, path: /spec/template/spec/containers/0/env/-, value: {name: A}}]", false},
		{"Secret", "web", "{data: {a: b}}", false},
		{"Deployment", "istiod", pod("{containers: [{name: discovery, image: a}]}"), true},
		{"Deployment", "web", pod("{containers: [{name: istio-proxy, image: a}]}"), true},
		{"Deployment", "web", pod("{containers: [{name: app, $patch: delete}]}"), true},
		{"Deployment", "web", pod("{containers: [{name: app, ports: null}]}"), true},
		{"Deployment", "web", "{spec: {template: {metadata: {annotations: {sidecar.istio.io/inject: 'false'}}}}}", true},
		{"Deployment", "web", "[{op: remove, path: /spec/template/spec/containers/0}]", true},
		{"Deployment", "web", "[{op: replace, path: /spec/replicas, value: 0}]", true},
		{"Deployment", "web", "[{op: replace, path: /metadata/namespace, value: other}]", true},
		{"Deployment", "web", "[{op: replace, path: /spec/template/spec/containers/0, value: {name: app, image: a}}]", true},
		{"Service", "web", "{spec: {type: NodePort}}", true},
		{"", "", "[{op: remove, path: /spec/resources}]", true},
	} {
		var patch any
		if err := yaml.Unmarshal([]byte(c.patch), &patch); err != nil {
			t.Fatal(err)
		}
		if fields := effect.SignificantPatch(c.kind, c.name, patch); len(fields) > 0 != c.significant {
			t.Errorf("%s %s, %s: significant fields are %v", c.kind, c.name, c.patch, fields)
		}
	}
}

// No edit of a pod's labels is inert, whatever else the patch does.
func FuzzSignificantPatch(f *testing.F) {
	f.Add("/spec/template/spec/containers/0/env/-", "{name: A}")
	f.Add("//[/-1", "[{containers: [1]}]")
	f.Fuzz(func(t *testing.T, pointer, text string) {
		var value any
		if yaml.Unmarshal([]byte(text), &value) != nil {
			return
		}
		patch := []any{
			map[string]any{"op": "add", "path": pointer, "value": value},
			map[string]any{"op": "remove", "path": "/spec/template/metadata/labels/app"},
		}
		if len(effect.SignificantPatch("Deployment", "web", patch)) == 0 {
			t.Errorf("the patch is inert: %v", patch)
		}
	})
}
