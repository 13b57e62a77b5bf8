package render

import (
	"slices"
	"testing"
	"testing/fstest"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

func TestProgramInputIsScannedOncePerVersion(t *testing.T) {
	scan := func(text string) *programInput {
		file := source.Open(fstest.MapFS{"app/input.yaml": {Data: []byte(text)}}, "app/input.yaml")
		r := &run{Options: &Options{}}
		input := r.programInput(file)
		if input.digest != significantFile(file) {
			t.Errorf("the digest of %q differs from the one that acceptance files store", text)
		}
		return input
	}
	first := scan("files: [a.yaml, ../${env}/b.yaml] \n# c.yaml\n")
	if want := []string{"../*/b.yaml", "a.yaml"}; !slices.Equal(first.pathWords, want) || first.definesMesh {
		t.Errorf("got %+v, want the paths %q and no mesh", first, want)
	}
	if again := scan("files: [a.yaml, ../${env}/b.yaml] \n# c.yaml\n"); &again.pathWords[0] != &first.pathWords[0] {
		t.Error("a second run scanned the same file again")
	}
	if edited := scan("chart: istio/istiod\n"); edited.digest == first.digest || !edited.definesMesh {
		t.Errorf("the edited file has the result %+v", edited)
	}
}
