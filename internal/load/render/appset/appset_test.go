package appset

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

func TestGenerators(t *testing.T) {
	pool := &sandbox.Pool{}
	defer pool.Close()
	root := source.Open(fstest.MapFS{"envs/a/deep/app.yaml": {Data: []byte("[{app: {id: one}}, {app: {id: two}}]")}}, ".")
	const list = `list: {elements: [{env: a, size: small}, {env: b, size: small}]}`
	for _, c := range []struct{ generator, name, want string }{
		{list + `, selector: {matchExpressions: [{key: env, operator: NotIn, values: [a]}]}`, "{{env}}", "b"},
		{`merge: {mergeKeys: [env], generators: [{` + list + `}, {list: {elements: [{env: b, size: big}]}}]}`, "{{size}}", "small big"},
		{`matrix: {generators: [{` + list + `}, {git: {files: [{path: "envs/{{env}}/*.yaml"}]}}]}`, "{{env}}-{{app.id}}", "a-one a-two"},
		{`git: {pathParamPrefix: p, directories: [{path: envs/*}], values: {v: "{{p.path.basename}}"}}`, "{{values.v}}", "a"},
		{`list: {elements: [{}], template: {metadata: {name: own}}}`, "default", "own"},
		{`clusters: {}`, "{{name}}", "east in-cluster"},
		{`clusters: {selector: {matchLabels: {env: prod}}}`, "{{metadata.labels.env}}", "prod"},
	} {
		expander := &Expander{
			Pool: pool, Checkout: func(string, string) source.Path { return root },
			Clusters: []Cluster{{Name: "east", Labels: map[string]string{"env": "prod"}}},
		}
		text := `spec: {generators: [{` + c.generator + `}], template: {metadata: {name: "` + c.name + `"}}}`
		apps, err := expander.Expand(t.Context(), &source.Document{Text: []byte(text)})
		var names []string
		for _, app := range apps {
			names = append(names, app.Name)
		}
		if got := strings.Join(names, " "); err != nil || got != c.want {
			t.Errorf("%s: got %q, want %q: %v", c.generator, got, c.want, err)
		}
	}
}
