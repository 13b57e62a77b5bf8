package plugin_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/plugin"
)

//go:generate go test . -vet=off -run TestHelpReference -update

type helpPage struct{ command, text string }

// helpPages returns the help of every command, as printed with this value of COLUMNS.
func helpPages(t *testing.T, columns string) (pages []helpPage) {
	t.Helper()
	t.Setenv("COLUMNS", columns)
	t.Setenv("KUBECACHEDIR", "~/.kube/cache") // shown as a default
	var visit func(cmd *cobra.Command, path []string)
	visit = func(cmd *cobra.Command, path []string) {
		args := slices.Concat(path, []string{"--help", "--verbose"})
		if cmd.Name() == "options" {
			args = path
		}
		status, out, errs := run(t, args...)
		if status != plugin.ExitOK || out == "" {
			t.Fatalf("%v: exit code %d\n%s", args, status, errs)
		}
		pages = append(pages, helpPage{strings.Join(path, " "), out})
		for _, sub := range cmd.Commands() {
			visit(sub, slices.Concat(path, []string{sub.Name()}))
		}
	}
	visit(plugin.NewCommand(genericiooptions.NewTestIOStreamsDiscard()), nil)
	return pages
}

func TestHelpWidth(t *testing.T) {
	for columns, want := range map[string]int{"80": 80, "": 100} {
		widest := 0
		for _, page := range helpPages(t, columns) {
			for line := range strings.SplitSeq(page.text, "\n") {
				widest = max(widest, textui.Width(line))
				if textui.Width(line) > want {
					t.Errorf("%s: wider than %d columns: %s", page.command, want, line)
				}
			}
		}
		if widest < want-5 {
			t.Errorf("help uses only %d of %d columns", widest, want)
		}
	}
}

// TestHelpExamples runs the examples that use the demo, and checks the flags of the others.
func TestHelpExamples(t *testing.T) {
	t.Chdir(t.TempDir())
	demos := 0
	for _, page := range helpPages(t, "80") {
		_, examples, _ := strings.Cut(strings.ReplaceAll(page.text, "\\\n", ""), "\nExamples:\n")
		for line := range strings.Lines(examples) {
			command, found := strings.CutPrefix(line, "  kubectl mesh-audit ")
			if !found {
				continue
			}
			args := docArguments(command)
			if strings.Contains(command, "--demo") {
				demos++
			} else {
				args = append(args, "--help")
			}
			// The demo has deliberate mistakes, so a failed check is a valid result.
			if status, out, errs := run(t, args...); status > plugin.ExitYes || out+errs == "" {
				t.Errorf("%v: exit code %d\n%s", args, status, errs)
			}
		}
	}
	if demos == 0 {
		t.Error("no examples use the demo")
	}
}

// TestHelpReference generates docs/cli.md. A block of flags that several commands share appears once.
func TestHelpReference(t *testing.T) {
	const file = "../docs/cli.md"
	var doc strings.Builder
	doc.WriteString("# CLI reference\n\nThis page is generated from `--help -v` by `make generate`.\n")
	firstUse := map[string]string{}
	for _, page := range helpPages(t, "") {
		var blocks, links []string
		for block := range strings.SplitSeq(strings.TrimSpace(page.text), "\n\n") {
			title, _, _ := strings.Cut(block, "\n")
			title, _, isFlags := strings.Cut(title, " flags")
			switch first := firstUse[block]; {
			case strings.HasPrefix(block, `Run "`):
			case isFlags && first != "":
				links = append(links, "["+strings.ToLower(title)+" flags](#"+strings.ReplaceAll(first, " ", "-")+")")
			default:
				firstUse[block], blocks = page.command, append(blocks, block)
			}
		}
		if page.command != "" {
			doc.WriteString("\n## " + page.command + "\n")
		}
		doc.WriteString("\n```text\n" + strings.Join(blocks, "\n\n") + "\n```\n")
		if len(links) > 0 {
			doc.WriteString("\nThis command also accepts these shared flags, which are described under an earlier command: " +
				strings.Join(links, ", ") + ".\n")
		}
	}
	if *update {
		write(t, file, doc.String())
	}
	current, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(current), doc.String()); diff != "" {
		t.Errorf("%s is out of date; run 'make generate':\n%s", file, diff)
	}
}
