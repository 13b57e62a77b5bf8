package appset

import (
	"context"
	"encoding/json"
	"errors"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
	"unicode/utf8"

	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// FuzzGenerate checks generators, parameter files and {{name}} templates. Go templates are parsed by the standard library.
// The sandbox never starts, because the context is canceled.
func FuzzGenerate(f *testing.F) {
	const list = `{list: {elements: [{env: a, size: {cpu: 1}}, {env: b}]}}`
	f.Add(`{list: {elementsYaml: "[{env: a}]"}, selector: {matchExpressions: [{key: env, operator: In, values: [a]}]}}`,
		"{{ env }}-web", false)
	f.Add(`merge: {mergeKeys: [env], generators: [`+list+`, `+list+`]}`, "{{size.cpu}} {{unknown}} {{{env}}", false)
	f.Add(`matrix: {generators: [`+list+`, {git: {files: [{path: "envs/**/*.yaml"}]}}]}`, "[{app: {id: one}}, {app: null}]", true)
	f.Add(`git: {pathParamPrefix: p, directories: [{path: envs/*}, {path: envs/b, exclude: true}]}`, "{{p.path[0]}}", false)
	f.Add(`clusters: {selector: {matchLabels: {env: prod}}}`, "Feature/Add_Login page.", true)
	f.Fuzz(func(t *testing.T, spec, text string, goTemplate bool) {
		checkNames(t, text)
		var g generator
		if yaml.Unmarshal([]byte(spec), &g) != nil || !utf8.ValidString(text) {
			return
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		root := source.Open(fstest.MapFS{"envs/a/app.yaml": {Data: []byte(text)}, "envs/b/app.json": {Data: []byte(`{"env": "b"}`)}}, ".")
		e := &Expander{
			Pool: &sandbox.Pool{}, Checkout: func(string, string) source.Path { return root },
			Clusters: []Cluster{{Name: "east", Labels: map[string]string{"env": "prod"}}},
		}
		e.spec.GoTemplate = goTemplate
		sets, _, err := e.generate(ctx, g)
		if err != nil && !errors.Is(err, errTooMany) && !strings.Contains(err.Error(), " generator: ") {
			t.Errorf("the error does not name the generator: %v", err)
		}
		for _, params := range sets {
			if _, err := json.Marshal(params); err != nil {
				t.Errorf("the parameters cannot be sent to the sandbox: %v", err)
			}
			if !goTemplate {
				checkTemplate(t, text, params)
			}
		}
	})
}

var parameterName = regexp.MustCompile(`^[\w.\[\]-]+$`)

func checkTemplate(t *testing.T, text string, params parameters) {
	t.Helper()
	if got, err := (&request{}).expand(text, ""); err != nil || got != text {
		t.Errorf("without parameters, %q became %q, %v", text, got, err)
	}
	r := &request{Parameters: params}
	prefix, err := r.expandText(text)
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range params {
		want, flat := value.(string)
		if !flat {
			t.Errorf("parameter %q is not a string: %v", name, value)
		}
		if !parameterName.MatchString(name) {
			continue
		}
		if got, err := r.expandText(text + " {{ " + name + " }}"); err != nil || got != prefix+" "+want {
			t.Errorf("parameter %q became %q, %v, want %q", name, got, err, prefix+" "+want)
		}
	}
}

func checkNames(t *testing.T, text string) {
	t.Helper()
	if name := normalize(text); len(name) > 253 || notInDNSName.MatchString(name) || normalize(name) != name {
		t.Errorf("%q is normalized to %q", text, name)
	}
	if slug := slugify(10, text); len(slug) > 10 || !strings.HasPrefix(slugify(1<<30, text), slug) {
		t.Errorf("%q has the slug %q", text, slug)
	}
}
