package render

import (
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

func TestDeployedPaths(t *testing.T) {
	const (
		flux = "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nspec: "
		helm = "apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nspec: "
		argo = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nspec: "
	)
	for text, want := range map[string]string{
		flux + "{path: ./web}": "./web",
		flux + "[]":            "",
		helm + "{chart: {spec: {chart: web, sourceRef: {kind: GitRepository}}}}":              "web",
		helm + "{chart: {spec: {chart: web, sourceRef: {kind: HelmRepository}}}}":             "",
		argo + "{source: {path: web}}":                                                        "web",
		argo + "{source: {path: ignored}, sources: [{path: web}, {ref: values}, {path: db}]}": "web db",
		argo + "{sourceHydrator: {drySource: {path: web}}}":                                   "web",
		argo + "{source: {repoURL: 'oci://registry.example/web', path: web}}":                 "",
	} {
		doc := source.Split("deploy.yaml", []byte("metadata: {name: web}\n"+text))[0]
		if got := strings.Join(deployedPaths(doc), " "); got != want {
			t.Errorf("got %q, want %q for\n%s", got, want, text)
		}
	}
}

type countingTree struct {
	fs.FS
	opened int
}

func (c *countingTree) Open(name string) (fs.File, error) {
	c.opened++
	return c.FS.Open(name)
}

func TestOutsideFilesAreReadInLinearTime(t *testing.T) {
	const route = "apiVersion: networking.istio.io/v1\nkind: VirtualService\nmetadata: {name: app%d, namespace: shop}\n"
	for _, layout := range []string{"west/app%d/", "west/app%d-", "west/base/app%d/"} {
		opened := func(applications int) int {
			files := fstest.MapFS{}
			tree := &countingTree{FS: files}
			c := &Change{Base: &Summary{}, Head: &Summary{}, Trees: [2]fs.FS{fstest.MapFS{}, tree}, Exemptions: func() []Exemption { return nil }}
			for i := range applications {
				prefix := fmt.Sprintf(layout, i)
				c.Files = append(c.Files, prefix+"route.yaml")
				files[prefix+"route.yaml"] = &fstest.MapFile{Data: fmt.Appendf(nil, route, i)}
				if strings.Contains(layout, "base") {
					files[prefix+"kustomization.yaml"] = &fstest.MapFile{Data: []byte("resources: [route.yaml]")}
				}
			}
			for _, e := range c.edits() {
				if got := c.unassignedFile(e).inclusions; len(got) != 1 || got[0].path != e.after.Dir() {
					t.Fatalf("%s: got %d inclusions, want only its directory", e.after, len(got))
				}
			}
			return tree.opened
		}
		if few, many := opened(5), opened(50); many > 10*few {
			t.Errorf("%s: 5 applications open %d files, but 50 open %d", layout, few, many)
		}
	}
}
