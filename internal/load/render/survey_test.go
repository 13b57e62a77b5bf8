package render_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
)

type files map[string]string

func (f files) tree() fstest.MapFS {
	tree := fstest.MapFS{}
	for name, text := range f {
		tree[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return tree
}

func service(name, variant string) string {
	return fmt.Sprintf("apiVersion: v1\nkind: Service\nmetadata: {name: %s, labels: {variant: %s}}\n", name, variant)
}

const gateway = "apiVersion: networking.istio.io/v1\nkind: Gateway\nmetadata: {name: public}\n"

func (f files) withOverlays(apps int, names ...string) files {
	for i := range apps {
		dir := fmt.Sprint("apps/app", i)
		f[dir+"/base/kustomization.yaml"], f[dir+"/base/service.yaml"] = "resources: [service.yaml]", service(fmt.Sprint("app", i), "base")
		for _, name := range names {
			f[dir+"/"+name+"/kustomization.yaml"] = "{resources: [../base], commonAnnotations: {variant: " + name + "}}"
		}
	}
	return f
}

func TestFindEnvironments(t *testing.T) {
	pool := &sandbox.Pool{}
	defer pool.Close()
	for name, test := range map[string]struct {
		files      files
		want       []string
		unassigned []string
	}{
		"one environment covers future directories": {
			files:      files{"edge/gateway.yaml": gateway, "apps/web.yaml": service("web", "a"), "examples/web.yaml": service("web", "b")},
			want:       []string{"default: -f . -R --exclude ./examples"},
			unassigned: []string{"examples"},
		},
		"plain directories, the larger first": {
			files: files{
				"envs/dev/web.yaml": service("web", "a"), "envs/staging/web.yaml": service("web", "b"), "envs/staging/gateway.yaml": gateway,
			},
			want: []string{"staging: -f envs/staging -R", "dev: -f envs/dev -R"},
		},
		"many overlays become a pattern": {
			files: files{"gateway.yaml": gateway}.withOverlays(6, "staging", "prod"),
			want:  []string{"prod: -f apps/*/prod -f gateway.yaml", "staging: -f apps/*/staging -f gateway.yaml"},
		},
		"an overlay that another builds on is kept": {
			files: files{"apps/app0/eu/kustomization.yaml": "resources: [../prod]"}.withOverlays(1, "prod"),
			want:  []string{"prod: -k apps/app0/prod", "eu: -k apps/app0/eu"},
		},
		"an overlay without a usual name is listed": {
			files:      files{"apps/app0/prod/kustomization.yaml": "resources: [../emea]"}.withOverlays(1, "emea"),
			want:       []string{"default: -f . -R"},
			unassigned: []string{"apps/app0/emea"},
		},
		"the overlays of a cluster are not environments": {
			files: files{"cluster/kustomization.yaml": "resources: [../apps/app0/prod, ../apps/app1/prod]"}.withOverlays(2, "prod"),
			want:  []string{"default: -f . -R"},
		},
		"an unreadable helmfile stays in the only environment": {
			files: files{"gateway.yaml": gateway, "helmfile.yaml": "helmfiles: [releases/*.yaml]\nfoo: ["},
			want:  []string{"default: -f . -R"},
		},
		"a variant of one component is not an environment": {
			files:      files{"gateway.yaml": gateway, "cache/large.yaml": service("cache", "a"), "cache/small.yaml": service("cache", "b")},
			want:       []string{"default: -f . -R --exclude cache/small.yaml"},
			unassigned: []string{"cache/small.yaml"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			survey, err := render.FindEnvironments(t.Context(), wholeRepository(test.files.tree(), render.Settings{Pool: pool}))
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, e := range survey.Environments {
				got = append(got, e.Name+": "+strings.Join(e.Arguments(), " "))
			}
			if !slices.Equal(got, test.want) || !slices.Equal(survey.Unassigned, test.unassigned) {
				t.Errorf("environments %q, unassigned %q", got, survey.Unassigned)
			}
		})
	}
}

func TestVariantsOfACatalogAreNotBuilt(t *testing.T) {
	const apps = 20
	repository := files{
		"istio/kustomization.yaml":   "resources: [istio.yaml]",
		"istio/istio.yaml":           gateway + "---\n{apiVersion: apps/v1, kind: Deployment, metadata: {name: istiod}}",
		"example/kustomization.yaml": "resources:\n- ../istio\n",
	}.withOverlays(apps, "bundled", "standalone")
	for i := range apps {
		repository["example/kustomization.yaml"] += fmt.Sprintf("- ../apps/app%d/bundled\n", i)
	}
	pool := &sandbox.Pool{}
	defer pool.Close()
	_, err := render.Run(t.Context(), wholeRepository(repository.tree(), render.Settings{Pool: pool}))
	conflict, ok := errors.AsType[*render.Conflict](err)
	if !ok || !slices.Equal(conflict.Choices[0].Arguments(), []string{"-k", "example"}) {
		t.Fatalf("got %#v", err)
	}
	if builds := pool.Runs("Kustomize"); builds > apps/2 {
		t.Errorf("%d builds", builds)
	}
}

func FuzzInstallers(f *testing.F) {
	f.Add("ISTIO_VERSION=1.29.2\nhelm install web ./chart -n $NS --set password=hunter2")
	f.Add("$(HELM) install a chart --set-json 'a={\"b\":1}'\nhelm upgrade a chart --reuse-values --set a=${A:-b}\nhelm del a")
	f.Add("E=${1:-a}\nhelm upgrade a chart -f $DIR/$E.yaml --set env.URL=http://a:1\nhelm upgrade a chart -f {{ .E }}.yaml")
	f.Add("profiles: [{deploy: {helm: {releases: [{name: web, chartPath: chart, setValues: {a: [1, {b: null}]}}]}}}]")
	f.Fuzz(func(t *testing.T, text string) {
		repository := files{"chart/Chart.yaml": "{name: web, version: 1.0.0, type: library}", "deploy.sh": text, "skaffold.yaml": text}
		survey, err := render.FindEnvironments(t.Context(), wholeRepository(repository.tree(), render.Settings{}))
		if err != nil {
			t.Fatal(err)
		}
		for _, installer := range survey.Installers {
			if strings.Contains(installer.Command, "password=hunter2") && strings.Contains(text, "--set password=hunter2") {
				t.Errorf("the command has a credential: %s", installer.Command)
			}
		}
	})
}
