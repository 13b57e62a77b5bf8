package helmfile

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

const web = "releases:\n- name: web\n  chart: repo/web\n  "

// examples map a helmfile to a part of its description.
var examples = map[string]string{
	"environments:\n  default:\n    values: [{v: 2}]\n" + web + "version: {{ .Values.v }}":  "helmfile.yaml:5 repo/web 2",
	"repositories: [{name: repo, url: example.com/a, oci: true}]\n" + web + "version: ~1.2": "oci://example.com/a/web 1.2.3",

	web + "version: 1.20":                                         "repo/web 1.20",
	web + "version: '{{ .Release.Name }}'":                        "repo/web web",
	web + `version: {{ env "SET" }}-{{ env "PATH" | default 0 }}`: "repo/web 5-0",
	web + `version: {{ env "PATH" }}`:                             "repo/web var-path",
	web + `version: {{ exec "false" list }}`:                      "repo/web var-exec-",
	web + "secrets: [secret.yaml]":                                "map[password:var-password]",
	web + "values: [{a: 'ref+vault://a'}]":                        "map[a:var-a]",
	web + "values: [absent.yaml]":                                 "cannot read absent.yaml",
	web + "condition: a.enabled":                                  "is not set",
	web + "inherit: [{template: a}]":                              `"a" is not defined`,
	web + `version: {{ readFile "../a" }}`:                        "outside the repository",
	"{}\n---\n" + web + "version: {{ mystery }}":                  `helmfile.yaml:6: function "mystery" not defined`,
	"helmfiles: [helmfile.yaml]":                                  "refers to itself",
	"bases: [helmfile.yaml]":                                      "refers to itself",
	web + "needs: [db]":                                           "web needs db",
	web + "valuse: []":                                            `"valuse" is unknown`,
	web + "\n- {name: web, chart: a/b}":                           "more than once",
	web + "wait: true\n- {name: a, chart: a/b, needs: [web]}":     "<nil> []",
	web + "version: a{{`{{ .Release.Name }}`}}":                   "suffix .gotmpl",
	web + "version: '{{ .Environment.Name }}'":                    "<nil> []",
	web + "values: ['helmfile.*']":                                "matches several files",
	web + "resolveOCIVersions: true":                              "<nil> []",
	web + "values: [{a: '{{ .Environment.Name }}'}]":              "map[a:{{ .Environment.Name }}]",
	web + "valuesPathPrefix: la\n  values: [bel.gotmpl]":          "map[label:web]",
	web + "installed: false\n  inherit: [{template: a}]\ntemplates: {a: {installed: true}}": "disabled=false",
	web + "values: [{a: " + strings.Repeat("[", 1001) + strings.Repeat("]", 1001) + "}]":    "nested more than 1000",

	"values: [{v: 1}]\nenvironments: {default: {values: [{v: null}]}}\n---\n" + web + "version: '{{ .Values.v }}'": "repo/web 1",

	"environments: {default: {values: [{v: 3}]}}\nhelmfiles: [{path: child.gotmpl, inherits: [environments]}]": "repo/web 3",

	"environments: {default: {mergeStrategy: fallback, values: [{a: 4}, v.gotmpl]}}\n---\nbases: [child.gotmpl]": "repo/web 4",

	"releases: 3": "line 1",
}

func describe(t *testing.T, pool *sandbox.Pool, text string) string {
	files := fstest.MapFS{
		"helmfile.yaml": {Data: []byte(text)}, "secret.yaml": {Data: []byte("password: hunter2")},
		"label.gotmpl": {Data: []byte("label: {{ .Release.Labels.name }}")}, "v.gotmpl": {Data: []byte("v: {{ .Values.a }}")},
		"child.gotmpl":  {Data: []byte(web + "version: {{ .Values.v }}")},
		"helmfile.lock": {Data: []byte("dependencies: [{name: web, version: 1.2.3}]")},
	}
	out := Evaluate(t.Context(), source.Open(files, "helmfile.yaml"), Options{DefaultEnvironment, map[string]string{"SET": "5"}, nil, pool})
	description := fmt.Sprintln(out.Err, out.Problems)
	for _, r := range out.Releases {
		description += fmt.Sprintln(r.Source, r.Chart, r.Version, r.Values, r.Error, "disabled="+strconv.FormatBool(r.Disabled))
	}
	return description
}

func TestEvaluate(t *testing.T) {
	pool := &sandbox.Pool{}
	defer pool.Close()
	for text, want := range examples {
		if got := describe(t, pool, text); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s\ngot %s, want %s", text, got, want)
		}
	}
}

func FuzzLineEndings(f *testing.F) {
	pool := &sandbox.Pool{}
	defer pool.Close()
	for text := range examples {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		unix, windows := describe(t, pool, text), describe(t, pool, strings.ReplaceAll(text, "\n", "\r\n"))
		if strings.HasPrefix(unix, "<nil>") && !strings.ContainsAny(text, "\r\x00\ufffd") && unix != windows {
			t.Errorf("got %s with CRLF, and %s without", windows, unix)
		}
	})
}
