package revision_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mesh-audit/mesh-audit/internal/load/git/revision"
)

// clone commits some files, and checks them out with other settings.
func clone(t *testing.T, files map[string]string, links map[string]string, settings ...string) string {
	t.Helper()
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("GIT_CONFIG_NOSYSTEM", "1")
	origin := t.TempDir()
	git(t, origin, "init", "-q")
	for name, text := range files {
		write(t, origin, name, text)
	}
	for name, target := range links {
		must(t, os.Symlink(target, filepath.Join(origin, name)))
	}
	git(t, origin, "add", "-A")
	git(t, origin, "commit", "-qm", "first")
	dir := t.TempDir()
	git(t, dir, append([]string{"clone", "-q", origin, "."}, settings...)...)
	return dir
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// checkWorkTree compares all files of a working tree, and returns it.
func checkWorkTree(t *testing.T, dir string, want map[string]string) fs.FS {
	t.Helper()
	repo, err := revision.Open(t.Context(), dir)
	must(t, err)
	files, release, err := repo.WorkTree(context.WithoutCancel(t.Context())) // the cleanup must still find Git running
	must(t, err)
	t.Cleanup(func() { must(t, release.Close()) })
	got := map[string]string{}
	must(t, fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case name == ".git":
			return fs.SkipDir
		case err != nil, entry.IsDir(), name == ".gitattributes":
		case entry.Type() == fs.ModeSymlink:
			got[name] = "a link"
		default:
			var text []byte
			text, err = fs.ReadFile(files, name)
			got[name] = string(text)
		}
		return err
	}))
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the files differ (-want +got):\n%s", diff)
	}
	return files
}

// The expected line endings are those that "git add" stores, according to gitattributes(5).
func TestWorkTreeHasCommittedLineEndings(t *testing.T) {
	for name, test := range map[string]struct{ attributes, setting, ending string }{
		"autocrlf":       {"", "core.autocrlf=true", "\n"},
		"input":          {"", "core.autocrlf=input", "\n"},
		"eol":            {"*.yaml eol=crlf\n", "core.autocrlf=false", "\n"},
		"automatic text": {"* text=auto\n", "core.eol=crlf", "\n"},
		"not text":       {"* -text\n", "core.autocrlf=true", "\r\n"},
		"no conversion":  {"", "core.autocrlf=false", "\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			files := map[string]string{".gitattributes": test.attributes, "same.yaml": "a\n", "edited.yaml": "a\n", "resaved.yaml": "a\n"}
			dir := clone(t, files, nil, "-c", test.setting)
			write(t, dir, "edited.yaml", "b\r\n")
			write(t, dir, "resaved.yaml", "a\r\n")
			write(t, dir, "new/new.yaml", "c\r\n")
			write(t, dir, "binary.tgz", "\x00\r\n")
			checkWorkTree(t, dir, map[string]string{
				"same.yaml": "a\n", "edited.yaml": "b" + test.ending, "resaved.yaml": "a" + test.ending, "new/new.yaml": "c" + test.ending,
				"binary.tgz": "\x00\r\n",
			})
		})
	}
}

func TestWorkTreeKeepsCommittedCRLF(t *testing.T) {
	dir := clone(t, map[string]string{"same.yaml": "a\r\n", "edited.yaml": "a\r\n"}, nil, "-c", "core.autocrlf=true")
	write(t, dir, "edited.yaml", "b\r\n")
	checkWorkTree(t, dir, map[string]string{"same.yaml": "a\r\n", "edited.yaml": "b\r\n"})
}

func TestWorkTreeHasGitSpelling(t *testing.T) {
	dir := clone(t, map[string]string{"apps/shop/web.yaml": "web", "apps/caf\u00e9.yaml": "cafe"}, nil, "-c", "core.ignoreCase=true")
	t.Chdir(dir)
	must(t, errors.Join(
		os.Rename("apps/shop/web.yaml", "apps/shop/Web.YAML"),
		os.Rename("apps/shop", "apps/Shop"),
		os.Rename("apps/caf\u00e9.yaml", "apps/cafe\u0301.yaml"),
	))
	write(t, dir, "apps/Shop/New.yaml", "new")
	files := checkWorkTree(t, dir, map[string]string{"apps/shop/web.yaml": "web", "apps/shop/New.yaml": "new", "apps/caf\u00e9.yaml": "cafe"})
	for _, name := range []string{"apps/Shop", "apps/shop/Web.YAML", "apps/shop/new.yaml"} {
		_, err := fs.Stat(files, name)
		if !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s would not exist in a commit, but the error is %v", name, err)
		}
	}
}

func TestWorkTreeSeparatesDirectoriesThatTheDiskMerges(t *testing.T) {
	dir := clone(t, map[string]string{"Apps/a.yaml": "a", "Apps/b.yaml": "b"}, nil)
	object := git(t, dir, "rev-parse", ":Apps/b.yaml")
	git(t, dir, "rm", "-q", "--cached", "Apps/b.yaml")
	git(t, dir, "-c", "core.ignoreCase=false", "update-index", "--add", "--cacheinfo", "100644,"+object+",apps/b.yaml")
	git(t, dir, "config", "core.ignoreCase", "true")
	write(t, dir, "Apps/new.yaml", "new")
	checkWorkTree(t, dir, map[string]string{"Apps/a.yaml": "a", "apps/b.yaml": "b", "Apps/new.yaml": "new"})
}

func TestWorkTreeFollowsLinksThatAreTextFiles(t *testing.T) {
	links := map[string]string{"prod": "base", "base/other.yaml": "a.yaml", "out": "../outside"}
	dir := clone(t, map[string]string{"base/a.yaml": "a"}, links, "-c", "core.symlinks=false")
	files := checkWorkTree(t, dir, map[string]string{"base/a.yaml": "a", "base/other.yaml": "a link", "prod": "a link", "out": "a link"})
	text, err := fs.ReadFile(files, "prod/other.yaml")
	if string(text) != "a" || err != nil {
		t.Errorf("got %q and the error %v, want the content of base/a.yaml", text, err)
	}
	write(t, dir, "../outside", "private")
	text, err = fs.ReadFile(files, "out")
	if err == nil {
		t.Errorf("a link out of the repository returned %q", text)
	}
}
