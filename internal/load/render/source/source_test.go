package source

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestLinksCannotLeaveTheRepository(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := errors.Join(
		os.MkdirAll("repo/.git", 0o755), os.Mkdir("repo/apps", 0o755),
		os.WriteFile("outside", nil, 0o644), os.WriteFile("repo/inside", nil, 0o644),
		os.Symlink("../inside", "repo/apps/near"), os.Symlink("../../outside", "repo/apps/far"), os.Symlink("../..", "repo/apps/up"),
	); err != nil {
		t.Fatal(err)
	}
	apps := Open(nil, filepath.Join("repo", "apps")).ConfinedOnlyInGit()
	for name, want := range map[string]error{
		"near": nil, "../inside": nil, "far": ErrOutside, "up/outside": ErrOutside, "../../outside": ErrOutside,
	} {
		if _, err := apps.Join(name).Read(); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", name, err, want)
		}
	}
}

const mixedDocuments = `# comment
kind: Service
metadata: {name: a, namespace: shop}
--- {kind: Service, metadata: {name: b}}
---
kind: List
items:
- {kind: Pod, metadata: {name: c}}
...
{"kind": "Pod"} {"kind": "Pod"}`

func TestSplit(t *testing.T) {
	var got []string
	for _, doc := range Split("f", []byte(mixedDocuments)) {
		got = append(got, fmt.Sprint(doc.Source, " ", doc.ID, " ", doc.Invalid))
	}
	if want := []string{"f:2 Service shop/a false", "f:4 Service b false", "f:8 Pod c false", "f:10   true"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCheckAliases(t *testing.T) {
	text := "a0: &a0 [x]\n"
	for level := 1; level <= 9; level++ {
		text += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d, *a%[2]d, *a%[2]d, *a%[2]d]\n", level, level-1)
		// 5^6 values are within the limit, and 5^8 are not.
		if err := CheckAliases("f", []byte(text)); level <= 6 && err != nil || level >= 8 && err == nil {
			t.Errorf("level %d: %v", level, err)
		}
	}
}

// FuzzSplit checks that every verbatim document starts at its reported line.
func FuzzSplit(f *testing.F) {
	f.Add([]byte(mixedDocuments))
	f.Fuzz(func(t *testing.T, text []byte) {
		lines := slices.Collect(bytes.Lines(text))
		for _, doc := range Split("f", text) {
			if doc.Verbatim && !bytes.HasPrefix(bytes.Join(lines[doc.Source.Line-1:], nil), doc.Text) {
				t.Errorf("%q is not at line %d", doc.Text, doc.Source.Line)
			}
		}
	})
}
