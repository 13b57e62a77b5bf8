package source_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

func TestStagedFilesReplaceTheDisk(t *testing.T) {
	dir := source.RealPath(t.TempDir())
	for _, name := range []string{"kept.yaml", "edited.yaml", "deleted.yaml"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("old"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	staged := source.NewStaged(map[string][]byte{
		dir + "/edited.yaml": []byte("new"), dir + "/deleted.yaml": nil,
		dir + "/added.yaml": []byte("new"), dir + "/sub/added.yaml": []byte("new"),
	})
	top := source.Open(nil, dir).With(staged)
	var got []string
	err := top.Walk(func(at source.Path, isDir bool) bool {
		if text, err := at.Read(); !isDir && err == nil {
			got = append(got, at.From(top)+"="+string(text))
		}
		return true
	})
	if want := []string{"added.yaml=new", "edited.yaml=new", "kept.yaml=old", "sub/added.yaml=new"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q (%v), want %q", got, err, want)
	}
	if !top.Join("deleted.yaml").IsMissing() {
		t.Error("the deleted file exists")
	}
	matches, _ := staged.Glob(filepath.Join(dir, "*ed.yaml"))
	if want := []string{filepath.Join(dir, "added.yaml"), filepath.Join(dir, "edited.yaml")}; !slices.Equal(matches, want) {
		t.Errorf("the pattern matches %q, want %q", matches, want)
	}
}
