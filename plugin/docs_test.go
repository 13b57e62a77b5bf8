package plugin_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mesh-audit/mesh-audit/plugin"
)

//go:generate go test . -vet=off -run TestDocTranscripts -update

var (
	docTranscript = regexp.MustCompile("(?s)```\n\\$ kubectl mesh-audit ([^\n]*)\n(.*?)```")
	docExample    = regexp.MustCompile(`(?m)^ *kubectl mesh-audit (.*--demo.*)$`)
	docComment    = regexp.MustCompile(`<!-- kubectl mesh-audit (.*) -->\n((?:>.*\n)+)`)
	docExitCode   = regexp.MustCompile(` # exit (\d)$`)
	docShownFile  = regexp.MustCompile(`(?m)^\$ cat (\S+)\n`)
	docArgument   = regexp.MustCompile(`'([^']*)'|"([^"]*)"|(\S+)`)
)

// omittedOutput ends a transcript that shows only the first paragraphs of the output.
const omittedOutput = "[...]\n"

// manualPages returns the text of the README, docs/ and docs/reference/, keyed by path from the repository root.
func manualPages(t *testing.T) map[string]string {
	t.Helper()
	t.Chdir("..")
	files, err := filepath.Glob("docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	reference, err := filepath.Glob("docs/reference/*.md")
	if err != nil {
		t.Fatal(err)
	}
	texts := map[string]string{}
	for _, file := range slices.Concat(files, reference, []string{"README.md"}) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		texts[file] = string(text)
	}
	return texts
}

// docArguments splits a command line, up to the first pipe, redirection or comment.
func docArguments(line string) (args []string) {
	for _, m := range docArgument.FindAllStringSubmatch(line, -1) {
		if slices.Contains([]string{"|", ">", "#"}, m[3]) {
			break
		}
		args = append(args, m[1]+m[2]+m[3])
	}
	return args
}

// docStatus returns the exit code that a transcript demonstrates. A check fails, unless the command ends with a comment such as "# exit 0".
func docStatus(t *testing.T, command string) int {
	t.Helper()
	if m := docExitCode.FindStringSubmatch(command); m != nil {
		status, err := strconv.Atoi(m[1])
		if err != nil {
			t.Fatal(err)
		}
		return status
	}
	args := docArguments(command)
	if slices.Contains([]string{"diff", "verify", "explain", "lint"}, args[0]) && !slices.Contains(args, "--host") {
		return plugin.ExitYes
	}
	return plugin.ExitOK
}

// runTranscript runs a transcript's command. With --update, it runs on a copy of the examples,
// and the output ends with the file that the transcript's "$ cat FILE" line names.
func runTranscript(t *testing.T, args []string, shown string) (status int, out, errs string) {
	t.Helper()
	if !slices.Contains(args, "--update") {
		return runWithHeader(t, args...)
	}
	t.Run("update", func(t *testing.T) {
		dir := t.TempDir()
		if err := os.CopyFS(filepath.Join(dir, "examples"), os.DirFS("examples")); err != nil {
			t.Fatal(err)
		}
		t.Chdir(dir)
		status, out, errs = runWithHeader(t, args...)
		if m := docShownFile.FindStringSubmatch(shown); m != nil {
			out += m[0] + readText(t, m[1])
		}
	})
	return status, out, errs
}

// TestDocTranscripts checks that each "$ kubectl mesh-audit" block shows the command's real output.
func TestDocTranscripts(t *testing.T) {
	t.Setenv("COLUMNS", "")
	count := 0
	for file, text := range manualPages(t) {
		current := docTranscript.ReplaceAllStringFunc(text, func(block string) string {
			count++
			m := docTranscript.FindStringSubmatch(block)
			command, shown := m[1], m[2]
			args := docArguments(command)
			want := docStatus(t, command)
			status, out, errs := runTranscript(t, args, shown)
			if status != want {
				t.Errorf("%s: %s: exit code %d, want %d\n%s", file, command, status, want, errs)
				return block
			}
			paragraphs := strings.Split(out, "\n\n")
			if n := strings.Count(shown, "\n\n") + 1; strings.HasSuffix(shown, omittedOutput) && n < len(paragraphs) {
				out = strings.Join(paragraphs[:n], "\n\n") + "\n" + omittedOutput
			}
			return "```\n$ kubectl mesh-audit " + command + "\n" + out + "```"
		})
		if diff := cmp.Diff(text, current); diff != "" && *update {
			write(t, file, current)
		} else if diff != "" {
			t.Errorf("%s is out of date; run 'make generate' (-page +command):\n%s", file, diff)
		}
	}
	if count == 0 {
		t.Error("no transcripts found")
	}
}

// TestDocTranscriptsQuoted checks that the manual quotes the first paragraphs of a real pull request comment.
func TestDocTranscriptsQuoted(t *testing.T) {
	t.Setenv("COLUMNS", "")
	const file = "docs/ci.md"
	text := manualPages(t)[file]
	m := docComment.FindStringSubmatch(text)
	if m == nil {
		t.Fatal("no quoted comment found")
	}
	command, shown := m[1], m[2]
	status, out, errs := run(t, docArguments(command)...)
	if status != plugin.ExitYes {
		t.Fatalf("%s: exit code %d, want %d\n%s", command, status, plugin.ExitYes, errs)
	}
	paragraphs := strings.Split(out, "\n\n")
	paragraphs = paragraphs[:min(len(paragraphs), strings.Count(shown, "\n>\n")+1)]
	var quoted strings.Builder
	for line := range strings.Lines(strings.Join(paragraphs, "\n\n")) {
		quoted.WriteString(strings.TrimSpace("> "+line) + "\n")
	}
	if diff := cmp.Diff(shown, quoted.String()); diff != "" && *update {
		write(t, file, strings.Replace(text, shown, quoted.String(), 1))
	} else if diff != "" {
		t.Errorf("%s is out of date; run 'make generate' (-page +command):\n%s", file, diff)
	}
}

// TestDocExamples runs every example command that uses a demo mesh.
func TestDocExamples(t *testing.T) {
	texts := manualPages(t)
	seen := map[string]bool{}
	for file, text := range texts {
		for _, m := range docExample.FindAllStringSubmatch(strings.ReplaceAll(text, "\\\n", ""), -1) {
			if isSynopsis := strings.HasSuffix(m[1], "[flags]"); isSynopsis || seen[m[1]] {
				continue
			}
			seen[m[1]] = true
			t.Chdir(t.TempDir()) // examples may write files
			// The demo has deliberate mistakes, so a failed check is a valid result.
			status, out, errs := run(t, docArguments(m[1])...)
			if status != plugin.ExitOK && status != plugin.ExitYes || out+errs == "" {
				t.Errorf("%s: %s: exit code %d\n%s", file, m[1], status, errs)
			}
		}
	}
	if len(seen) == 0 {
		t.Error("no examples found")
	}
}
