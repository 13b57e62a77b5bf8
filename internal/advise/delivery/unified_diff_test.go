package delivery

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Git decides whether the hunks are right. A line has a credential if it contains "secret".
func TestHunksApplyAndShowNoCredential(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("no git program")
	}
	dir, random := t.TempDir(), rand.New(rand.NewPCG(1, 2))
	wanted, patch := map[string]string{}, ""
	for i := range 400 {
		ending := []string{"\n", "\r\n"}[random.IntN(2)]
		before, after := "", ""
		for line := range random.IntN(16) {
			text := fmt.Sprint([]string{"secret", "a", "b", "c", "d"}[random.IntN(5)], line, ending)
			before += text
			after += []string{"new" + ending + text, "other" + ending, text, text, text, text, text, text, text}[random.IntN(9)]
		}
		if random.IntN(4) == 0 {
			before = strings.TrimSuffix(before, ending)
		}
		after += []string{"", "item" + ending, "---" + ending + "kind: New" + ending}[random.IntN(3)]
		lines := slices.Collect(strings.Lines(before))
		isSecret := func(i int) bool { return strings.Contains(lines[i], "secret") }
		hunks, isSafe := formatHunks(lines, changesBetween([]byte(before), []byte(after)), isSecret)
		if before == after || !isSafe {
			continue
		}
		if strings.Contains(hunks, "secret") {
			t.Errorf("a credential is shown:\n%s", hunks)
		}
		name := fmt.Sprint(i, ".yaml")
		if err := os.WriteFile(filepath.Join(dir, name), []byte(before), 0o600); err != nil {
			t.Fatal(err)
		}
		wanted[name], patch = after, patch+"--- a/"+name+"\n+++ b/"+name+"\n"+hunks
	}
	apply := exec.CommandContext(t.Context(), "git", "-c", "core.autocrlf=false", "apply", "--whitespace=nowarn")
	apply.Dir, apply.Stdin = dir, strings.NewReader(patch)
	if output, err := apply.CombinedOutput(); err != nil || len(wanted) < 150 {
		t.Fatalf("%d files: %v: %s", len(wanted), err, output)
	}
	for name, want := range wanted {
		if got, _ := os.ReadFile(filepath.Join(dir, name)); string(got) != want {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}

func TestHunkContext(t *testing.T) {
	for _, c := range []struct{ before, after, want string }{
		{"a\nb\nc\nd\ne\nf\ng\nh\n", "a\nb\nc\nd\nX\ne\nf\ng\nh\n", "@@ -2,6 +2,7 @@\n b\n c\n d\n+X\n e\n f\n g\n"},
		{"a\nsecret\nc\nd\ne\nsecret\n", "a\nsecret\nc\nd\nX\ne\nsecret\n", "@@ -3,3 +3,4 @@\n c\n d\n+X\n e\n"},
		{"a\nb\n", "a\nb\n---\nX\n", "@@ -2,0 +3,2 @@\n+---\n+X\n"},
		{"a\nsecret", "a\nsecret\n---\nX\n", "@@ -2,0 +3,3 @@\n+\n+---\n+X\n"},
		{"a\nsecret\nb\n", "a\nsecret\nX\nb\n", ""},
	} {
		lines := slices.Collect(strings.Lines(c.before))
		isSecret := func(i int) bool { return strings.Contains(lines[i], "secret") }
		got, isSafe := formatHunks(lines, changesBetween([]byte(c.before), []byte(c.after)), isSecret)
		if isSafe != (c.want != "") || isSafe && got != c.want {
			t.Errorf("%q: got %q (safe: %t), want %q", c.before, got, isSafe, c.want)
		}
	}
}
