package revision

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// FuzzGitText checks the parsers of revisions and of Git's output. Git never starts, because the context is canceled.
func FuzzGitText(f *testing.F) {
	for _, seed := range []string{
		"origin/main...HEAD", "...v1.2", "main...--all", "HEAD~2", "main..topic", "apps/web.yaml", "../shared/a b\tü.yaml", "/etc",
		"100644 blob 1f\tapps/web.yaml\x00120000 blob 2e\tapps/link\x00160000 commit 3d\tvendor/charts\x00",
		"S 100644 1f 0\tapps/web.yaml\x00H 100644 2e 0\tREADME.md\x00",
		"1f blob 14\nkind: Service\n\n", "1f missing\n", "1f tree 0\n\n", "1f blob -1\n",
		"100644 blob 1f\t/a\x00", "S 100644 1f 0\t../a\x00",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		repo := &Repo{}
		_, err := repo.commit(ctx, text)
		if err == nil || strings.HasPrefix(text, "-") && errors.Is(err, context.Canceled) {
			t.Errorf("revision %q was not rejected: %v", text, err)
		}
		if tree, err := repo.parseTree(ctx, text); err == nil {
			checkParents(t, tree)
		}
		skipped := repo.newTree(ctx)
		skipped.addSkipped(text)
		checkParents(t, skipped)
		if fs.ValidPath(text) && text != "." && !strings.Contains(text, "\x00") {
			checkNameRoundTrip(ctx, t, text)
		}
		checkBlobs(ctx, t, text)
	})
}

// checkParents checks that every entry has a parent, and that a lookup of its name finds the entry.
func checkParents(t *testing.T, tree *Tree) {
	t.Helper()
	for name, e := range tree.entries {
		if found, rest := tree.deepest(name); tree.entries[path.Dir(name)] == nil || found != e || rest != "" {
			t.Errorf("%q has no parent or resolves to %+v with the remainder %q", name, found, rest)
		}
	}
}

// checkNameRoundTrip checks that each listing format preserves a file name.
func checkNameRoundTrip(ctx context.Context, t *testing.T, name string) {
	t.Helper()
	repo := &Repo{}
	tree, err := repo.parseTree(ctx, "100644 blob 1f\t"+name+"\x00")
	if err != nil {
		t.Fatal(err)
	}
	if e, err := tree.find("read", name); err != nil || e.object != "1f" {
		t.Errorf("%q is read as %+v, %v", name, e, err)
	}
	skipped := repo.newTree(ctx)
	skipped.addSkipped("S 100644 1f 0\t" + name + "\x00H 100644 2e 0\t" + name + ".orig\x00")
	if !maps.EqualFunc(tree.entries, skipped.entries, func(a, b *entry) bool { return a.object == b.object }) {
		t.Errorf("the index and the revision differ for %q", name)
	}
	if got := submodulesIn("H 160000 1f 0\t" + name + "\x00H 100644 2e 0\tother\x00"); !slices.Equal(got, []string{name}) {
		t.Errorf("submodule %q is read as %q", name, got)
	}
}

type discardCloser struct{ io.Writer }

func (discardCloser) Close() error { return nil }

// checkBlobs uses text as the output of "git cat-file --batch", as a file's contents and as a link's target.
func checkBlobs(ctx context.Context, t *testing.T, text string) {
	t.Helper()
	withOutput := func(output string) *Tree {
		tree := (&Repo{}).newTree(ctx)
		tree.add("apps/link", "120000", "1f")
		tree.add("shared/web.yaml", "100644", "2e")
		out := bufio.NewReader(strings.NewReader(output))
		tree.batch = &batch{in: discardCloser{io.Discard}, out: out, end: func() error { return nil }}
		return tree
	}
	_, body, _ := strings.Cut(text, "\n")
	if data, err := withOutput(text).blob("1f"); err == nil && !strings.HasPrefix(body, string(data)) {
		t.Errorf("%q is read as %q", text, data)
	}
	response := fmt.Sprintf("1f blob %d\n%s\n", len(text), text)
	tree := withOutput(response + response)
	for range 2 {
		if data, err := tree.blob("1f"); err != nil || string(data) != text {
			t.Errorf("%q is read as %q, %v", text, data, err)
		}
	}
	e, err := withOutput(response).find("read", "apps/link")
	if err == nil && (e.kind&fs.ModeSymlink != 0 || strings.HasPrefix(text, "/")) {
		t.Errorf("a link to %q resolves to %+v", text, e)
	}
}
