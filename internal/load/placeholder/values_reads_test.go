package placeholder_test

import (
	"fmt"
	"io/fs"
	"testing"
	"testing/fstest"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
)

type countingFS struct {
	files fs.FS
	opens map[string]int
}

func (c countingFS) Open(name string) (fs.File, error) {
	c.opens[name]++
	return c.files.Open(name)
}

func TestReadsOfValuesFilesDoNotGrowWithIstiodValues(t *testing.T) {
	const other = "apps/web/values.yaml"
	opensWith := func(clusters int) int {
		files := fstest.MapFS{other: {Data: []byte("replicas: 2\n")}}
		for i := range clusters {
			files[fmt.Sprintf("cluster-%d/istiod/values.yaml", i)] = &fstest.MapFile{Data: []byte("profile: ambient\n")}
		}
		r, err := load.Bytes(t.Context(), "mesh.yaml", []byte(route("web")+service("web")), "")
		if err != nil {
			t.Fatal(err)
		}
		for name := range files {
			r.Passed = append(r.Passed, load.Passed{Source: result.Source{File: name}})
		}
		tree := countingFS{files, map[string]int{}}
		placeholder.AddValuesReleases(r, tree)
		if len(r.Releases) != clusters {
			t.Errorf("%d values files for istiod give %d releases", clusters, len(r.Releases))
		}
		return tree.opens[other]
	}
	one := opensWith(1)
	if many := opensWith(10); many != one {
		t.Errorf("another chart's values are opened %d times for 1 cluster, and %d times for 10", one, many)
	}
}
