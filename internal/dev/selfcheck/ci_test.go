package selfcheck_test

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// runCI runs a copy of .ci/run, in which make is the given script and every other program succeeds.
func runCI(t *testing.T, makeScript string, args ...string) (output string, exitCode int) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("CI runs on Linux")
	}
	script, err := os.ReadFile(".ci/run")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	const shell = "#!/bin/sh\n"
	for name, text := range map[string]string{
		".ci/run":      string(script),
		".ci/install":  shell + `echo "install $1"`,
		".ci/lint":     shell + `make "$1"`,
		"fake/make":    shell + `echo "make $*"; ` + makeScript,
		"fake/go":      shell + `if [ "$1" != env ]; then echo "go $*"; fi`,
		"fake/sudo":    shell + "exit 1",
		"fake/unshare": shell + "exit 1",
	} {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(t.Context(), "bash", append([]string{filepath.Join(dir, ".ci/run")}, args...)...)
	cmd.Env = append(os.Environ(), "PATH="+filepath.Join(dir, "fake")+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

func TestShortRunHasOnlyItsOwnTargets(t *testing.T) {
	output, exitCode := runCI(t, "")
	got := regexp.MustCompile(`(?m)^make .*`).FindAllString(output, -1)
	slices.Sort(got)
	want := []string{"make build", "make compat", "make demo", "make lint", "make page-check page-test", "make test", "make tidy"}
	if exitCode != 0 || !slices.Equal(got, want) || strings.Contains(output, "--long") {
		t.Errorf("exit code %d, want 0 and only %q:\n%s", exitCode, want, output)
	}
}

func TestModulesAreDownloadedBeforeIsolatedStages(t *testing.T) {
	for _, args := range []string{"", "--long", "test", "test-thorough", "shortcuts", "race", "race test"} {
		output, _ := runCI(t, "", strings.Fields(args)...)
		before, _, isIsolated := strings.Cut(output, "Running without isolation")
		if !isIsolated || !strings.Contains(before, "go -C . mod download") {
			t.Errorf(".ci/run %s:\n%s", args, output)
		}
	}
}

func TestFailedStagesAreReported(t *testing.T) {
	const matchesNothing = `echo "ok  plugin 0.1s [no tests to run]"`
	for _, c := range []struct{ name, makeScript, args, failed string }{
		{"a stage in the foreground and one in the background", `test "$1" != test && test "$1" != lint`, "", "test lint"},
		{"Envoy cannot start", "", "--long", "envoy"},
		{"a pattern matches no test", matchesNothing, "pushes compat", "compat pushes"},
		{"a pattern in the background matches no test", `test "$1" != dist-check || ` + matchesNothing, "--long", "envoy release"},
	} {
		output, exitCode := runCI(t, c.makeScript, strings.Fields(c.args)...)
		if exitCode != 1 || !strings.HasSuffix(output, "Failed stages: "+c.failed+"\n") {
			t.Errorf("%s: exit code %d, want 1 for %s:\n%s", c.name, exitCode, c.failed, output)
		}
	}
}

// go test reports a pattern that matches nothing, but not one of several alternatives.
func TestPatternsNameExistingTests(t *testing.T) {
	var names []string
	declaration := regexp.MustCompile(`(?m)^func (Test\w+)`)
	err := filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case slices.Contains([]string{".git", "bin", "node_modules"}, entry.Name()) && entry.IsDir():
			return fs.SkipDir
		case strings.HasSuffix(name, ".txtar"):
			names = append(names, "TestScripts/"+entry.Name())
		case strings.HasSuffix(name, "_test.go"):
			text, err := os.ReadFile(name)
			for _, match := range declaration.FindAllSubmatch(text, -1) {
				names = append(names, string(match[1]))
			}
			return err
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	pattern := regexp.MustCompile(`\bTest(?:\(([\w|.*]+)\)|([A-Z]\w+)(?:\$\$)?(/[a-z-]+)?)`)
	for _, file := range []string{"Makefile", ".ci/run", ".github/workflows/ci.yaml"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range pattern.FindAllStringSubmatch(string(text), -1) {
			for alternative := range strings.SplitSeq(match[1]+match[2]+match[3], "|") {
				if !slices.ContainsFunc(names, regexp.MustCompile("^Test"+alternative).MatchString) {
					t.Errorf("%s: Test%s matches no test", file, alternative)
				}
			}
		}
	}
}

// Users who name no version get the default, so the long run must compare its predictions with istiod.
func TestDefaultIstioVersionHasAJudge(t *testing.T) {
	minor := snapshot.DefaultVersion[:strings.LastIndex(snapshot.DefaultVersion, ".")]
	output, _ := runCI(t, "", "--long")
	if !strings.Contains(output, "make conformance ISTIO="+minor+" ") {
		t.Errorf("the long run does not compare with Istio %s:\n%s", minor, output)
	}
	constants := "conformance/internal/report/istio" + strings.ReplaceAll(minor, ".", "") + ".go"
	source, err := os.ReadFile(constants)
	if err != nil {
		t.Fatal(err)
	}
	requirements, err := os.ReadFile("conformance/istio-" + minor + ".mod")
	if err != nil {
		t.Fatal(err)
	}
	pinned := regexp.MustCompile(`istio\.io/istio v\S+`).Find(requirements)
	if !strings.Contains(string(source), `Module = "`+string(pinned)+`"`) {
		t.Errorf("%s does not name %q, which the module file requires", constants, pinned)
	}
}
