package selfcheck_test

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	fencedCode  = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	inlineCode  = regexp.MustCompile("`[^`\n]*`")
	heading     = regexp.MustCompile(`(?m)^#+ (.+)$`)
	punctuation = regexp.MustCompile(`[^\pL\pN _-]`)
	linkTarget  = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	docsPath    = regexp.MustCompile(`\bdocs/[a-z0-9/-]+\.md(?:#[a-z0-9-]+)?`)
)

// anchors returns the fragment identifiers that GitHub generates for a page's headings.
func anchors(markdown string) (ids []string) {
	seen := map[string]int{}
	for _, m := range heading.FindAllStringSubmatch(fencedCode.ReplaceAllString(markdown, ""), -1) {
		id := strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")
		if seen[id]++; seen[id] > 1 {
			id = fmt.Sprintf("%s-%d", id, seen[id]-1)
		}
		ids = append(ids, id)
	}
	return ids
}

// links returns the local targets that a file refers to, as paths from the repository root.
func links(file, text string) (targets []string) {
	if path.Ext(file) != ".md" {
		for line := range strings.Lines(text) {
			if strings.Contains(line, "docs/") { // much faster than the expression
				targets = append(targets, docsPath.FindAllString(line, -1)...)
			}
		}
		return targets
	}
	prose := inlineCode.ReplaceAllString(fencedCode.ReplaceAllString(text, ""), "")
	for _, m := range linkTarget.FindAllStringSubmatch(prose, -1) {
		if strings.HasPrefix(m[1], "#") {
			targets = append(targets, file+m[1])
		} else if !strings.Contains(m[1], "://") {
			targets = append(targets, path.Join(path.Dir(file), m[1]))
		}
	}
	return targets
}

// targetExists keeps the anchors of each page in known.
func targetExists(tree fs.FS, target string, known map[string][]string) bool {
	file, anchor, hasAnchor := strings.Cut(target, "#")
	if !hasAnchor {
		_, err := fs.Stat(tree, file)
		return err == nil
	}
	if known[file] == nil {
		text, _ := fs.ReadFile(tree, file) // a missing page has no anchors
		known[file] = anchors(string(text))
	}
	return slices.Contains(known[file], anchor)
}

func brokenLinks(t *testing.T, tree fs.FS) (broken []string) {
	t.Helper()
	known := map[string][]string{}
	err := fs.WalkDir(tree, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "bin", "node_modules"}, entry.Name()):
			return fs.SkipDir
		case !slices.Contains([]string{".md", ".go"}, path.Ext(file)) || strings.HasSuffix(file, "_test.go"):
			return nil
		}
		text, err := fs.ReadFile(tree, file)
		for _, target := range links(file, string(text)) {
			if !targetExists(tree, target, known) {
				broken = append(broken, file+" -> "+target)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return broken
}

// TestLinks checks local Markdown links and their anchors, and the docs pages that messages and comments cite.
func TestLinks(t *testing.T) {
	for _, link := range brokenLinks(t, os.DirFS(".")) {
		t.Errorf("broken link: %s", link)
	}
}

func TestLinksDetectsBrokenTargets(t *testing.T) {
	got := brokenLinks(t, fstest.MapFS{
		"docs/a.md": {Data: []byte("# Use `--on`\n```\n# Code\n```\n[ok](#use---on) [ok](../b.go) [bad](#code) [bad](docs/a.md)")},
		"b.go":      {Data: []byte("// See docs/a.md and docs/missing.md.")},
	})
	want := []string{"b.go -> docs/missing.md", "docs/a.md -> docs/a.md#code", "docs/a.md -> docs/docs/a.md"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestLinksReachEveryPage keeps each page of the manual one click away from the README and the index.
func TestLinksReachEveryPage(t *testing.T) {
	pages, err := fs.Glob(os.DirFS("."), "docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	reference, err := fs.Glob(os.DirFS("."), "docs/reference/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, index := range []string{"README.md", "docs/README.md"} {
		text, err := os.ReadFile(index)
		if err != nil {
			t.Fatal(err)
		}
		linked := links(index, string(text))
		for _, page := range slices.Concat(pages, reference) {
			if page != index && !slices.Contains(linked, page) {
				t.Errorf("%s does not link to %s", index, page)
			}
		}
	}
}
