package render_test

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/rogpeppe/go-internal/txtar"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

func readRepository(t testing.TB, name string) (fstest.MapFS, string) {
	t.Helper()
	archive, err := txtar.ParseFile(name)
	if err != nil {
		t.Fatal(err)
	}
	tree := fstest.MapFS{}
	for _, file := range archive.Files {
		tree[file.Name] = &fstest.MapFile{Data: file.Data}
	}
	return tree, string(archive.Comment)
}

func wholeRepository(tree fstest.MapFS, settings render.Settings) render.Options {
	return render.Options{
		Settings: settings, Tree: tree, Filenames: []string{"."}, Recursive: true, Namespace: "default",
		Analyzed: func(_, kind string) bool { return kind == "Service" || kind == "Namespace" },
	}
}

// describe returns a line for each Service, Namespace, unrendered chart, gap and suggested environment.
func describe(t *testing.T, out *render.Result, err error) (lines []string) {
	t.Helper()
	if conflict, ok := errors.AsType[*render.Conflict](err); ok {
		for _, choice := range conflict.Choices {
			lines = append(lines, "choice "+strings.Join(choice.Arguments(), " "))
		}
		return lines
	} else if err != nil {
		t.Fatal(err)
	}
	docs := slices.Clone(out.Documents)
	for _, file := range out.Files {
		docs = append(docs, source.Split(file.Name, file.Data)...)
	}
	for _, doc := range docs {
		if doc.Kind == "Service" || doc.Kind == "Namespace" {
			text, err := yaml.YAMLToJSON(doc.Text)
			if err != nil {
				t.Fatal(err)
			}
			lines = append(lines, fmt.Sprintf("%s at %s %s", doc.ID, doc.Source, text))
		}
	}
	for _, r := range out.Releases {
		if !r.Rendered && r.Chart != "" {
			lines = append(lines, fmt.Sprintf("unrendered %s/%s %s %s %s %v", r.Namespace, r.Name, r.Repository, r.Chart, r.Version, r.Values))
		}
	}
	for _, gap := range out.Gaps {
		lines = append(lines, fmt.Sprintf("%s %s: %s", gap.Kind, gap.Object.Source, gap.Text))
	}
	return lines
}

// expectLines pairs each expected line, in which ... matches any text, with one actual line.
func expectLines(t *testing.T, lines []string, expected string) {
	t.Helper()
	for want := range strings.Lines(expected) {
		if want = strings.TrimSpace(want); want == "" || want[0] == '#' {
			continue
		}
		pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(want), `\.\.\.`, ".*") + "$")
		if i := slices.IndexFunc(lines, pattern.MatchString); i >= 0 {
			lines = slices.Delete(lines, i, i+1)
		} else {
			t.Errorf("missing: %s", want)
		}
	}
	for _, line := range lines {
		t.Errorf("unexpected: %s", line)
	}
}

// TestRepositories renders each archive in testdata. The archive's comment lists the expected result.
func TestRepositories(t *testing.T) {
	names, err := filepath.Glob("testdata/*.txtar")
	if err != nil || len(names) == 0 {
		t.Fatal(names, err)
	}
	pool := &sandbox.Pool{}
	defer pool.Close()
	for _, name := range names {
		t.Run(filepath.Base(name), func(t *testing.T) {
			tree, expected := readRepository(t, name)
			out, err := render.Run(t.Context(), wholeRepository(tree, render.Settings{Pool: pool}))
			expectLines(t, describe(t, out, err), expected)
		})
	}
}

func TestSecondRevision(t *testing.T) {
	pool := &sandbox.Pool{}
	defer pool.Close()
	tree, _ := readRepository(t, "testdata/argo.txtar")
	base, err := render.Run(t.Context(), wholeRepository(tree, render.Settings{Pool: pool}))
	if err != nil || pool.Runs(helm.TaskName) != 2 {
		t.Fatalf("two releases took %d renderings: %v", pool.Runs(helm.TaskName), err)
	}
	tree = maps.Clone(tree)
	tree["charts/app/prod.yaml"] = &fstest.MapFile{Data: []byte("b: edited")}
	delete(tree, "argocd/manifests.yaml")
	head, err := render.Run(t.Context(), wholeRepository(tree, render.Settings{Pool: pool, Base: &base.Summary}))
	// The changed resource points to the edited file, and the directories of the deleted Applications are not read.
	expectLines(t, describe(t, head, err), `
		Service shop/cart at charts/app/prod.yaml:1 ..."b":"edited"...
		Service shop/custom at charts/app/templates/service.yaml:2 ...
		unmodelled charts/unused/Chart.yaml: ...
		Namespace shop ...`)
	if runs := pool.Runs(helm.TaskName); runs != 3 {
		t.Errorf("one changed release took %d renderings", runs-2)
	}
}

// unevaluatedChanges returns the messages for the changed inputs of releases and controllers, which block a comparison.
func unevaluatedChanges(base, head *render.Result) (text string) {
	hasOwner := func(part *render.Unanalyzed) bool { return part.Owner != "" }
	for _, gap := range render.UnanalyzedGaps(base.Summary.Unanalyzed, head.Summary.Unanalyzed, true, hasOwner) {
		if gap.Blocking() {
			text += gap.Text
		}
	}
	return text
}

func TestChangesWithUnknownEffect(t *testing.T) {
	pool := &sandbox.Pool{}
	defer pool.Close()
	for _, c := range []struct{ repository, file, before, after, want string }{
		{"argo", "argocd/manifests.yaml", "path: plain", "targetRevision: v2, path: plain", "revision changed"},
		{"argo", "argocd/manifests.yaml", "path: plain", "targetRevision: main, path: plain", ""},
		{"argo", "argocd/manifests.yaml", "destination: {", "destination: {name: west, ", "cluster that this resource deploys to has changed"},
		{"flux", "clusters/prod/apps.yaml", "GitRepository, name: flux-system", "GitRepository, name: other", "revision changed"},
		{"flux-helm", "releases.yaml", "values: {revision: blue}", "valuesFrom: [{kind: Secret, name: s}]",
			"the Helm values in Secret flux-system/s, which are not in the input"},
		{"unreferenced-charts", "env/prod.yaml", "host: a", "host: b", "values file changed"},
		{"unreferenced-charts", "env/prod.yaml", "image: a", "image: b", ""},
	} {
		tree, _ := readRepository(t, "testdata/"+c.repository+".txtar")
		base, err := render.Run(t.Context(), wholeRepository(tree, render.Settings{Pool: pool}))
		if err != nil {
			t.Fatal(err)
		}
		tree[c.file].Data = []byte(strings.Replace(string(tree[c.file].Data), c.before, c.after, 1))
		head, err := render.Run(t.Context(), wholeRepository(tree, render.Settings{Pool: pool, Base: &base.Summary}))
		if err != nil {
			t.Fatal(err)
		}
		got := unevaluatedChanges(base, head)
		for _, gap := range head.Gaps {
			if gap.Blocking() {
				got += gap.Text
			}
		}
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: blocked by %q, want %q", c.after, got, c.want)
		}
	}
}

func TestDestination(t *testing.T) {
	tree, _ := readRepository(t, "testdata/environments-destinations.txtar")
	out, err := render.Run(t.Context(), wholeRepository(tree, render.Settings{Destination: "west"}))
	expectLines(t, describe(t, out, err), "Service shop/web at apps/west/web.yaml:1 ...")
	_, err = render.Run(t.Context(), wholeRepository(tree, render.Settings{Destination: "north"}))
	if err == nil || !strings.Contains(err.Error(), "east, west") {
		t.Errorf("got %v, want the known destinations", err)
	}
}

// FuzzController checks that no Flux or Argo CD resource causes a panic or prevents other files from being read.
func FuzzController(f *testing.F) {
	pool := &sandbox.Pool{}
	defer pool.Close()
	for _, name := range []string{"argo", "applicationset", "flux", "flux-helm"} {
		tree, _ := readRepository(f, "testdata/"+name+".txtar")
		for _, file := range tree {
			f.Add(file.Data)
		}
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		o := wholeRepository(fstest.MapFS{
			"fuzz.yaml": {Data: text}, "apps/web.yaml": {Data: []byte("{apiVersion: v1, kind: Service, metadata: {name: '${A}x'}}")},
		}, render.Settings{Pool: pool})
		o.Filenames, o.Stdin = []string{"fuzz.yaml", render.Stdin}, strings.NewReader("kind: Service")
		out, err := render.Run(t.Context(), o)
		if _, conflict := errors.AsType[*render.Conflict](err); !conflict && (err != nil || len(out.Files) == 0) {
			t.Fatalf("standard input was not read: %v", err)
		}
	})
}
