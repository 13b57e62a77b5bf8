package lint_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/lint"
)

//go:generate go test . -vet=off -run TestRulesDocument -update

var update = flag.Bool("update", false, "write the generated file instead of comparing it")

const document = "../../../docs/lint-rules.md"

const introduction = `# Lint rules

<!-- Generated from internal/analyze/lint/doc by "make generate". -->

The [lint](lint.md) command reports rules MA1xxx to MA4xxx, and [capacity](capacity.md) reports MA5xxx.
You can [suppress a lint finding](lint.md#suppress-a-finding) with an annotation.
Each example adds resources to [a small mesh](../internal/analyze/lint/doc/mesh.yaml).

| Rule | Default severity | Summary |
|---|---|---|
`

// TestRulesDocument keeps the document of all rules equal to their pages.
func TestRulesDocument(t *testing.T) {
	var want bytes.Buffer
	want.WriteString(introduction)
	rules := slices.Concat(lint.Rules, lint.CapacityRules)
	for _, r := range rules {
		fmt.Fprintf(&want, "| [%s](#%s) | %s | %s |\n", r.ID, r.Name, r.Severity, r.Page().Title)
	}
	for _, r := range rules {
		page := r.Page()
		if words := len(strings.Fields(page.About)); words > 120 {
			t.Errorf("%s: the description has %d words, want at most 120", r.ID, words)
		}
		fmt.Fprintf(&want, "\n## %s\n\n**%s: %s.** Since %s.\n\n%s", r.Name, r.ID, page.Title, r.Since, page.About)
		if page.Remote != "" {
			fmt.Fprintf(&want, "\nRemote cluster west:\n\n```yaml\n%s```\n", page.Remote)
		}
		if page.Bad != "" {
			fmt.Fprintf(&want, "\nExample:\n\n```yaml\n%s```\n\n```\n%s```\n\nCorrected:\n\n```yaml\n%s```\n", page.Bad, page.Finding, page.Good)
		}
	}
	if *update {
		if err := os.WriteFile(document, want.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if have, err := os.ReadFile(document); err != nil || !bytes.Equal(have, want.Bytes()) {
		t.Errorf("docs/lint-rules.md is not current (%v): run 'make generate'", err)
	}
}
