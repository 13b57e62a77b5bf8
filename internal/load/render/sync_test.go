package render_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// edit replaces text in a file. Without text, it deletes the file.
type edit struct{ file, before, after string }

// TestChangesThatControllersTreatSpecially checks which changes prevent a verdict, and which are only reported.
func TestChangesThatControllersTreatSpecially(t *testing.T) {
	pool := &sandbox.Pool{}
	defer pool.Close()
	const server = `server: "https://prod.example.com/"`
	other, chart := edit{"flux/web.yaml", "80", "81"}, edit{"chart/values.yaml", "80", "81"}
	for name, c := range map[string]struct {
		edits            []edit
		blocks, reports  string
		has, doesNotHave string // resource names
	}{
		"unrelated":             {edits: []edit{other}, has: "upgraded"},
		"chart":                 {edits: []edit{chart}, reports: "raise the version in chart/Chart.yaml"},
		"chart and more":        {edits: []edit{chart, other}, blocks: "raise the version"},
		"chart and an image":    {edits: []edit{chart, {"flux/pods.yaml", "web:1", "web:2"}}, reports: "raise the version"},
		"chart and its values":  {edits: []edit{chart, {"sync.yaml", "client: web", "client: api"}}, blocks: "raise the version"},
		"chart with a version":  {edits: []edit{chart, other, {"chart/Chart.yaml", "1.0.0", "1.0.1"}}},
		"chart by revision":     {edits: []edit{chart, other, {"sync.yaml", "chart: ./chart", "reconcileStrategy: Revision, chart: ./chart"}}},
		"upgrade":               {edits: []edit{{"sync.yaml", "client: web", "client: api"}}, has: "upgraded"},
		"DENY is not pruned":    {edits: []edit{{file: "flux/deny.yaml"}, other}, reports: "prune: false", has: "deny"},
		"ALLOW is not pruned":   {edits: []edit{{file: "flux/allow.yaml"}}, reports: "prune: false", doesNotHave: "allow"},
		"ALLOW and more":        {edits: []edit{{file: "flux/allow.yaml"}, other}, blocks: "prune: false"},
		"ALLOW is renamed":      {edits: []edit{{"flux/allow.yaml", "name: allow", "name: new"}}, reports: "prune: false"},
		"pruning is turned on":  {edits: []edit{{file: "flux/deny.yaml"}, {"sync.yaml", "prune: false", "prune: true"}}, doesNotHave: "deny"},
		"Argo CD prunes":        {edits: []edit{{file: "argo/mtls.yaml"}, other}},
		"Prune=false":           {edits: []edit{{file: "argo/kept.yaml"}, other}, blocks: "Prune=false"},
		"IfNotPresent":          {edits: []edit{{"flux/once.yaml", "80", "81"}, other}, blocks: "ssa annotation"},
		"undefined variable":    {edits: []edit{{"flux/web.yaml", "80", `"8${B}"`}}, blocks: "undefined Flux variables: B"},
		"variable with default": {edits: []edit{{"flux/web.yaml", "80", `"8${B:=0}"`}}},
		"generator revision":    {edits: []edit{{"sync.yaml", "revision: HEAD", "revision: v2"}}, blocks: "revision changed"},
		"cluster by URL":        {edits: []edit{{"sync.yaml", "{name: prod, namespace: shop}", "{" + server + ", namespace: shop}"}}},
		"new endpoints":         {edits: []edit{{"argo/endpoints.yaml", "database", "new"}}, reports: "not to be created", doesNotHave: "new"},
		"edited endpoints":      {edits: []edit{{"argo/endpoints.yaml", "[]", "[{}]"}, other}, blocks: "excludes Endpoints"},
	} {
		t.Run(name, func(t *testing.T) {
			tree, _ := readRepository(t, "testdata/changes/sync.txtar")
			run := func(base *render.Summary) *render.Result {
				o := wholeRepository(tree, render.Settings{Pool: pool, Base: base, HasHead: base == nil})
				o.Analyzed = func(group, _ string) bool { return group == "" || group == "apps" || group == "security.istio.io" }
				out, err := render.Run(t.Context(), o)
				if err != nil {
					t.Fatal(err)
				}
				return out
			}
			base := run(nil)
			for _, e := range c.edits {
				if tree[e.file].Data = []byte(strings.Replace(string(tree[e.file].Data), e.before, e.after, 1)); e.before == "" {
					delete(tree, e.file)
				}
			}
			head := run(&base.Summary)
			blocks, reports := unevaluatedChanges(base, head), ""
			for _, gap := range head.Gaps {
				if gap.Blocking() {
					blocks += gap.Text
				} else if gap.Counted {
					reports += gap.Text
				}
			}
			for _, pair := range [][2]string{{blocks, c.blocks}, {reports, c.reports}} {
				if !strings.Contains(pair[0], pair[1]) || pair[1] == "" && pair[0] != "" {
					t.Errorf("got %q, want %q", pair[0], pair[1])
				}
			}
			has := func(name string) bool {
				return slices.ContainsFunc(head.Documents, func(d source.Document) bool { return d.Name == name })
			}
			if c.has != "" && !has(c.has) || c.doesNotHave != "" && has(c.doesNotHave) {
				t.Errorf("want resource %q, and not %q", c.has, c.doesNotHave)
			}
		})
	}
}

func TestTooManyControllers(t *testing.T) {
	text := strings.Repeat("---\n{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: a}}\n", 20_001)
	_, err := render.Run(t.Context(), wholeRepository(fstest.MapFS{"apps.yaml": {Data: []byte(text)}}, render.Settings{}))
	if err == nil || !strings.Contains(err.Error(), "20000 resources") {
		t.Errorf("got %v, want the limit", err)
	}
}

// TestReleaseCache renders one release twice, with separate pools. A release is stored only without the values of Secrets.
func TestReleaseCache(t *testing.T) {
	const (
		service = "{apiVersion: v1, kind: Service, metadata: {name: app}}\n"
		secret  = "---\n{apiVersion: v1, kind: Secret, metadata: {name: s}, data: {password: {{ b64enc .Values.password }}}}\n"
		leak    = "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: c}, data: {url: 'u:{{ .Values.password }}@db'}}\n"
		inline  = "values: {password: hunter2-hunter2}"
	)
	for _, c := range []struct {
		template, values string
		stored           bool
	}{
		{service + secret, inline, true},
		{service + secret + leak, inline, false},
		{service + "---\n{kind: Bundle, items: [{kind: Secret, stringData: {a: {{ .Values.password }}}}]}", inline, false},
		{service + leak, "valuesFrom: [{kind: Secret, name: values}]", false},
	} {
		dir := t.TempDir()
		tree := fstest.MapFS{
			"chart/Chart.yaml":         {Data: []byte("{apiVersion: v2, name: app, version: 1.0.0}")},
			"chart/templates/all.yaml": {Data: []byte(c.template)},
			"secret.yaml": {Data: []byte("{kind: Secret, metadata: {name: values}, " +
				"stringData: {values.yaml: 'password: hunter2-hunter2'}}")},
			"release.yaml": {Data: []byte("{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: app}, spec: {" +
				"chart: {spec: {chart: ./chart, sourceRef: {kind: GitRepository, name: git}}}, " + c.values + "}}")},
		}
		run := func() (text string, renderings int) {
			pool := &sandbox.Pool{}
			defer pool.Close()
			out, err := render.Run(t.Context(), wholeRepository(tree, render.Settings{Pool: pool, CacheDir: dir}))
			if err != nil || len(out.Documents) == 0 {
				t.Fatalf("%s: %v %v", c.template, out, err)
			}
			return fmt.Sprint(out.Documents), pool.Runs(helm.TaskName)
		}
		first, _ := run()
		entries, _ := fs.Glob(os.DirFS(dir), "releases/*")
		if second, renderings := run(); second != first || c.stored != (renderings == 0) || c.stored != (len(entries) == 1) {
			t.Errorf("%s: %d entries, and %d renderings in the second run", c.template, len(entries), renderings)
		}
		if !c.stored {
			continue
		}
		if encoded := fmt.Sprintf("%d", []byte("aHVudGVyMi1odW50ZXIy")); strings.Contains(first, strings.Trim(encoded, "[]")) {
			t.Error("the stored release contains the password")
		}
		if err := os.Truncate(filepath.Join(dir, entries[0]), 40); err != nil {
			t.Fatal(err)
		}
		if third, renderings := run(); third != first || renderings != 1 {
			t.Errorf("a damaged entry took %d renderings", renderings)
		}
	}
}
