package kustomize

import (
	"fmt"
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"os/exec"
	"reflect"
	"strings"
	"testing"
	"testing/fstest"

	"sigs.k8s.io/kustomize/api/provider"

	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
)

func service(metadata string) string {
	return "---\napiVersion: v1\nkind: Service\nmetadata:" + metadata + "\n"
}

// layouts are the ways to write a resource that get a marker.
var layouts = service("\n  # é\n  name: block") + service("\n    name: é\n    annotations:\n      a: >\n        b\n          c\n") +
	service(" {labels: {é: é}, annotations: {}, name: flow}") + service("\n  annotations: # none\n  name: empty") +
	service(" {name: 'null', annotations: null}") + service(" {annotations: , name: blank}") + "---\n# nothing\n" +
	strings.ReplaceAll(service("\n  name: windows\n  annotations:\n    a: 1"), "\n", "\r\n") +
	service("\n  name: &name shared\n  labels: &labels {app: *name}\nspec: {selector: *labels}")

const list = `{"apiVersion":"v1","kind":"List","items":[{"apiVersion":"v1","kind":"Service","metadata":{"name":"a"}},` +
	`{"apiVersion":"v1","kind":"ServiceList","items":[{"apiVersion":"v1","kind":"Service","metadata":{"name":"b"}}]}]}`

// originCase is an overlay of a base with a Service and two ConfigMaps.
type originCase struct {
	overlay     string // more fields of its kustomization
	extra       string // the text of extra.yaml, which it lists
	usesMarkers bool
	fails       bool
}

func (c originCase) build(network bool) *Build {
	tree := fstest.MapFS{}
	for name, text := range map[string]string{
		"base/kustomization.yaml": "{resources: [web.yaml, ../empty], namePrefix: x-, configMapGenerator: [{name: made, literals: [a=b]}]}",
		"base/web.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: written}\n" +
			service("\n  name: web\n  annotations: {a: b}\nspec: {type: ClusterIP}"),
		"empty/kustomization.yaml": "resources: []",
		"part/kustomization.yaml":  "{kind: Component, resources: [part.yaml], secretGenerator: [{name: part}], nameSuffix: -y}",
		"part/part.yaml":           service(" {name: part}"),
		"top/kustomization.yaml":   "resources: [../base, ./extra.yaml]\nnamespace: shop\n" + c.overlay,
		"top/extra.yaml":           c.extra,
		"top/generator.yaml":       "{apiVersion: builtin, kind: ConfigMapGenerator, metadata: {name: written}, behavior: replace}",
		"top/transformer.yaml": "{apiVersion: builtin, kind: PatchTransformer, metadata: {name: p}, " +
			"path: extra.yaml, target: {kind: Service}}",
	} {
		tree[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return &Build{Dir: source.Open(tree, "top"), Network: network, Chart: func(Chart) ([]source.Document, bool) {
		return source.Split("chart/templates/a.yaml", []byte(service("\n  name: a\n  namespace: own")+service(" {name: b}"))), true
	}}
}

// checkOrigins compares the documents, their locations and the error with those of a build with Kustomize's originAnnotations.
func checkOrigins(t *testing.T, pool *sandbox.Pool, b *Build, fails bool) {
	t.Helper()
	got, gotErr := b.Run(t.Context(), pool)
	edits.NoShortcuts = true
	defer func() { edits.NoShortcuts = false }()
	want, wantErr := b.Run(t.Context(), pool)
	if fmt.Sprint(gotErr) != fmt.Sprint(wantErr) || (wantErr != nil) != fails || len(got.Documents) != len(want.Documents) {
		t.Fatalf("got %d documents and %v, want %d and %v", len(got.Documents), gotErr, len(want.Documents), wantErr)
	}
	for i, doc := range got.Documents {
		if other := want.Documents[i]; !reflect.DeepEqual(doc, other) {
			t.Errorf("got %s\n%s\nwant %s\n%s", doc.Source, doc.Text, other.Source, other.Text)
		}
	}
}

func TestMarkersEqualOriginAnnotations(t *testing.T) {
	patchOf := func(field, text string) string {
		return fmt.Sprintf("%s: [{target: {version: v1, kind: Service, name: .*web}, patch: %q}]", field, text)
	}
	const copyAnnotations = "replacements: [{source: {name: web, fieldPath: metadata.annotations}, " +
		"targets: [{select: {name: %s}, fieldPaths: [%s], options: {create: true}}]}]"
	plain := service(" {name: extra}")
	pool := &sandbox.Pool{}
	defer pool.Close()
	for name, c := range map[string]originCase{
		"layouts":            {extra: layouts, overlay: "labels: [{pairs: {app: new}}]", usesMarkers: true},
		"lists":              {extra: list, usesMarkers: true},
		"component":          {overlay: "components: [../part]", usesMarkers: true},
		"chart":              {overlay: "helmCharts: [{name: chart}]", usesMarkers: true},
		"sorted":             {extra: layouts, overlay: "sortOptions: {order: legacy}", usesMarkers: true},
		"common annotations": {overlay: "commonAnnotations: {a: c}\ngeneratorOptions: {annotations: {b: c}}", usesMarkers: true},
		"merging generators": {
			overlay: "configMapGenerator: [{name: made, behavior: merge}, {name: written, behavior: merge}]", usesMarkers: true,
		},
		"replacing generator": {overlay: "configMapGenerator: [{name: made, behavior: replace, literals: [c=d]}]", usesMarkers: true},
		"generator plugin":    {overlay: "generators: [generator.yaml]"},
		"resource as data":    {extra: plain, overlay: "configMapGenerator: [{name: data, files: [extra.yaml]}]", usesMarkers: true},
		"resource as patch":   {extra: plain, overlay: "patches: [{path: extra.yaml, target: {kind: Service}}]", usesMarkers: true},
		"patch in a plugin":   {extra: plain, overlay: "transformers: [transformer.yaml]", usesMarkers: true},
		"added annotation":    {overlay: patchOf("patches", "- {op: add, path: /metadata/annotations/c, value: d}"), usesMarkers: true},
		"deleted resource":    {overlay: patchOf("patches", "{kind: Service, metadata: {name: web}, $patch: delete}"), usesMarkers: true},
		"copied annotations":  {extra: plain, overlay: fmt.Sprintf(copyAnnotations, "extra", "metadata.annotations"), usesMarkers: true},
		"annotations as data": {overlay: fmt.Sprintf(copyAnnotations, "made", "data")},
		"replaced metadata":   {overlay: patchOf("patches", "{kind: Service, metadata: {name: web, $patch: replace}}")},
		"replaced mapping":    {overlay: patchOf("patches", "{kind: Service, metadata: {name: web, annotations: {$patch: replace, c: d}}}")},
		"null annotations":    {overlay: patchOf("patches", "{kind: Service, metadata: {name: web, annotations: null}}"), usesMarkers: true},
		"JSON metadata":       {overlay: patchOf("patches", "- {op: replace, path: /metadata, value: {name: web}}")},
		"JSON annotations":    {overlay: patchOf("patchesJson6902", `[{"op": "add", "path": "/metadata/annotations", "value": {"c": "d"}}]`)},
		"moved annotations":   {overlay: patchOf("patches", "- {op: move, from: /metadata/annotations, path: /spec/selector}")},
		"anchored metadata":   {extra: service(" &all {name: extra}\nspec: {template: {metadata: *all}}")},
		"aliased annotations": {extra: service(" {name: extra, labels: &all {a: b}, annotations: *all}")},
		"merged metadata":     {extra: service(" {name: extra, <<: {annotations: {a: b}}}")},
		"other line break":    {extra: "# a\u2028# b\n" + plain},
		"build metadata":      {overlay: "buildMetadata: [transformerAnnotations]"},
		"duplicate":           {extra: plain + plain, fails: true},
		"syntax error":        {extra: plain + "a: [", fails: true},
		"no name":             {extra: service(" {}"), fails: true},
		"failed patch":        {overlay: patchOf("patches", "- {op: test, path: /kind, value: Pod}"), fails: true},
		"replaced resource": {
			overlay: patchOf("patches", "{apiVersion: v1, kind: Service, metadata: {name: web}, $patch: replace}"), usesMarkers: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := c.build(false)
			checkOrigins(t, pool, b, c.fails)
			p := newPlan(b, map[string]renderedChart{}, nil)
			if _, err := p.run(t.Context(), pool); err != nil && !c.fails {
				t.Fatal(err)
			}
			r := &request{Dir: b.Dir.Key(), Files: p.files, Confined: true, Kustomizations: p.kustomizationKeys()}
			if _, ok := buildWithMarkers(r); ok != c.usesMarkers {
				t.Errorf("uses markers: got %t, want %t", ok, c.usesMarkers)
			}
		})
	}
	t.Run("Flux", func(t *testing.T) {
		b := originCase{extra: layouts}.build(false)
		b.Generate, b.Resources, b.Documents = true, []string{"extra.yaml", "../base"}, source.Split("top/list.json", []byte(list))
		b.Overrides = Overrides{Namespace: "flux", Components: []string{"../part"}, Annotations: map[string]string{"a": "c"}}
		checkOrigins(t, pool, b, false)
	})
}

func TestOriginsWithRemoteBase(t *testing.T) {
	git, err := exec.LookPath("git")
	if err != nil {
		t.Skip(err)
	}
	root := t.TempDir()
	cmd := exec.Command("sh", "-c", `git init -q "$0" && cd "$0" && echo "$1" > kustomization.yaml && echo "$2" > extra.yaml && `+
		"git add -A && git -c user.name=a -c user.email=a@example.com commit -qm a",
		root+"/a/part.git", "{kind: Component, resources: [extra.yaml]}", service(" {name: remote}"))
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	var backend http.Handler = &cgi.Handler{
		Path: git, Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + root, "GIT_HTTP_EXPORT_ALL=1"},
	}
	server := httptest.NewServer(backend)
	defer server.Close()
	pool := &sandbox.Pool{}
	defer pool.Close()
	for _, network := range []bool{false, true} {
		b := originCase{extra: service(" {name: local}"), overlay: "components: [" + server.URL + "/a/part.git]"}.build(network)
		checkOrigins(t, pool, b, false)
		out, _ := b.Run(t.Context(), pool) // checkOrigins reports errors
		files := map[string]string{}
		for _, doc := range out.Documents {
			files[doc.Name] = doc.Source.File
		}
		if files["local"] != "top/extra.yaml" || (files["remote"] == "top/kustomization.yaml") != network {
			t.Errorf("network %t: got the locations %v", network, files)
		}
	}
}

// FuzzWithMarker checks that Kustomize reads the same resources from a marked file. A build rejects markers in other places.
func FuzzWithMarker(f *testing.F) {
	f.Add(layouts)
	f.Add(list)
	factory := provider.NewDefaultDepProvider().GetResourceFactory()
	read := func(text []byte) (texts []string, ok bool) {
		defer func() { ok = recover() == nil && ok }() // as the sandbox does
		resources, err := factory.SliceFromBytes(text)
		ok = err == nil
		for _, resource := range resources {
			annotations := resource.GetAnnotations()
			delete(annotations, markerKey)
			setErr := resource.SetAnnotations(annotations)
			converted, err := convert(resource)
			ok = ok && setErr == nil && err == nil && !strings.Contains(converted.Text, markerKey)
			texts = append(texts, converted.Text)
		}
		return texts, ok
	}
	f.Fuzz(func(t *testing.T, text string) {
		marked, ok := withMarker([]byte(text), "0")
		if !ok || source.CheckAliases("", []byte(text)) != nil {
			return
		}
		got, isUsed := read(marked)
		if want, isValid := read([]byte(text)); isUsed && (!isValid || !reflect.DeepEqual(got, want)) {
			t.Errorf("got %q from %q, want %q (valid: %t)", got, marked, want, isValid)
		}
	})
}
