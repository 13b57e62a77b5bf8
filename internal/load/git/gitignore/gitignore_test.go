package gitignore

import (
	"os/exec"
	"slices"
	"testing"
)

func TestFilter(t *testing.T) {
	t.Chdir(t.TempDir())
	const prepare = `git init -q; mkdir -p out/a new; touch out/a/b new/a new/a.gen kept.gen
		printf 'out\n*.gen' > .gitignore; git add -f kept.gen`
	if out, err := exec.Command("sh", "-ec", prepare).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	got := Filter(t.Context(), ".", []string{"out/a/b", "new/a", "new/a.gen", "kept.gen"})
	if !slices.Equal(got, []string{"out/a/b", "new/a.gen"}) {
		t.Errorf("got %q", got)
	}
}
