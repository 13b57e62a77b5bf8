package plugin_test

import (
	"regexp"
	"strings"
	"testing"
)

var (
	docExcerpt = regexp.MustCompile("(?s)```[a-z]+\n# (examples/\\S+)\n(.*?)```")
	docPatch   = regexp.MustCompile("(?s)```diff\n--- (\\S+)\n\\+\\+\\+ (\\S+)\n(.*?)```")
)

// TestDocExcerpts checks that each block that starts with "# examples/FILE" has consecutive lines of that file.
func TestDocExcerpts(t *testing.T) {
	count := 0
	for page, text := range manualPages(t) {
		for _, m := range docExcerpt.FindAllStringSubmatch(text, -1) {
			count++
			file, shown := m[1], m[2]
			if !strings.Contains("\n"+readText(t, file), "\n"+shown) {
				t.Errorf("%s quotes lines that %s lacks:\n%s", page, file, shown)
			}
		}
	}
	if count == 0 {
		t.Error("no excerpts found")
	}
}

// TestDocPatches checks that each diff block turns its first file into its second.
func TestDocPatches(t *testing.T) {
	count := 0
	for page, text := range manualPages(t) {
		for _, m := range docPatch.FindAllStringSubmatch(text, -1) {
			count++
			base, head, hunk := m[1], m[2], m[3]
			patched := strings.Replace(readText(t, base), hunkWithout(hunk, '+'), hunkWithout(hunk, '-'), 1)
			if patched != readText(t, head) {
				t.Errorf("%s: this patch does not turn %s into %s:\n%s", page, base, head, hunk)
			}
		}
	}
	if count == 0 {
		t.Error("no patches found")
	}
}

// hunkWithout returns one side of a unified diff's hunk, by omitting the lines that have the marker.
func hunkWithout(hunk string, marker byte) string {
	var side strings.Builder
	for line := range strings.Lines(hunk) {
		if line[0] != marker {
			side.WriteString(line[1:])
		}
	}
	return side.String()
}
