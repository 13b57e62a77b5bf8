package source

import (
	"errors"
	"os"
	"testing"
)

func TestRememberedDirectoriesResolveEveryLink(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := errors.Join(
		os.MkdirAll("a/b", 0o755), os.WriteFile("a/b/file", nil, 0o644), os.Symlink("a/b", "deep"), os.Symlink("../..", "a/b/up"),
		os.Symlink("b/file", "a/link"), os.Symlink("nothing", "a/dangling"), os.Symlink("loop", "a/loop"),
	); err != nil {
		t.Fatal(err)
	}
	elements := []string{"", "/a", "/b", "/file", "/deep", "/up", "/link", "/dangling", "/loop", "/nothing", "/.."}
	var dirs directories
	root := realPath(".")
	for _, first := range elements {
		for _, second := range elements {
			for _, third := range elements {
				name := root + first + second + third
				if got, want := dirs.realPath(name), realPath(name); got != want {
					t.Errorf("%s: got %s, want %s", name, got, want)
				}
			}
		}
	}
}
