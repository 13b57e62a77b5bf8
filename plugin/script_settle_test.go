package plugin_test

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// countsRunsVariable is set by a script that counts downloads or runs, which another command would increase.
const countsRunsVariable = "COUNTS_RUNS"

var (
	acceptCommandLine = regexp.MustCompile(`(?m)^\s*kubectl mesh-audit (diff .* --accept +'REASON')$`)
	// anyDifference matches the report of a check that is meant to fail for harmless changes too.
	anyDifference = regexp.MustCompile(`add --fail-on lost,unreachable|matches --fail-on (any|changed|gained)\b`)
	problemLine   = regexp.MustCompile(`(?m)^.*(INCOMPLETE|Next|error): .*(\nCorrect .*)?`)
	retry         = regexp.MustCompile(`(?i)download|--render command`)
	pathInText    = regexp.MustCompile(`[\w./-]*\w`)
)

// requireWayToGreen fails a script if a diff with a Git base fails, and its author cannot settle that by following the output.
// Either the printed --accept command works, or the output names a file to correct or a download to retry.
func requireWayToGreen(ts *testscript.TestScript, args []string, failed commandResult) {
	if !comparesWithRevision(ts, args) || slices.Contains(args, "--accept") || ts.Getenv(countsRunsVariable) != "" {
		return
	}
	if format := flagValues(args, "-o"); len(failed.Stdout) > 0 && len(format) > 0 && format[0] != "markdown" {
		failed = runAside(ts, withoutFlag(args, "-o"))
	}
	match := acceptCommandLine.FindStringSubmatch(strings.ReplaceAll(string(failed.Stdout), "\\\n", ""))
	if match == nil {
		if !anyDifference.Match(failed.Stdout) && !namesCorrection(ts, args, failed) {
			ts.Fatalf("dead end: the output has no --accept command, and names no file to correct:\n%s%s", failed.Stdout, failed.Stderr)
		}
		return
	}
	command := wordsOf(ts, match[1])
	command = append(withoutFlag(command, "--var"), withFlag("--var", flagValues(args, "--var"))...) // reports omit the values
	accepted := runAside(ts, command)
	defer removeWritten(ts, string(accepted.Stdout))
	if accepted.Status != 0 {
		ts.Fatalf("dead end: %s exits with %d:\n%s", match[1], accepted.Status, accepted.Stderr)
	}
	isBehind := strings.Contains(string(accepted.Stderr), "your branch is behind") // a job would check the merge instead
	if isBehind || !meshtest.Thorough() && !slices.Contains(args, "--settings-from") {
		return
	}
	job := append(withoutFlag(args, "--report-dir"), withFlag("--accepted", flagValues(command, "--accepted"))...)
	job = append(withoutFlag(job, "--fail-on"), withFlag("--fail-on", flagValues(command, "--fail-on"))...)
	if again := runAside(ts, job); again.Status != 0 {
		ts.Fatalf("dead end: after %s, the check exits with %d:\n%s%s", match[1], again.Status, again.Stdout, again.Stderr)
	}
}

func comparesWithRevision(ts *testscript.TestScript, args []string) bool {
	base := flagValues(args, "--base")
	if !slices.Contains(args, "diff") || len(base) == 0 || base[0] == "live" || base[0] == "-" {
		return false
	}
	_, err := os.Stat(ts.MkAbs(base[0]))
	return errors.Is(err, fs.ErrNotExist)
}

// namesCorrection also accepts an error about the command line, which is the job's fault and not the change's.
func namesCorrection(ts *testscript.TestScript, args []string, failed commandResult) bool {
	text := strings.Join(problemLine.FindAllString(string(failed.Stdout)+string(failed.Stderr), -1), "\n")
	return retry.MatchString(text) || slices.ContainsFunc(pathInText.FindAllString(text, -1), func(word string) bool {
		_, err := os.Stat(ts.MkAbs(word))
		isFlag := strings.HasPrefix(word, "-") || slices.Contains(args, word) && word != "diff"
		return err == nil || isFlag && len(failed.Stdout) == 0
	})
}

// wordsOf splits a command as the user's shell does.
func wordsOf(ts *testscript.TestScript, command string) []string {
	words, err := exec.Command("sh", "-c", `printf '%s\0' `+command).Output()
	ts.Check(err)
	return strings.Split(strings.TrimSuffix(string(words), "\x00"), "\x00")
}

// removeWritten removes the listed files, and the directories that are then empty.
func removeWritten(ts *testscript.TestScript, names string) {
	for line := range strings.Lines(names) {
		name := ts.MkAbs(strings.TrimSpace(line))
		for os.Remove(name) == nil {
			name = filepath.Dir(name)
		}
	}
}

func flagValues(args []string, name string) (values []string) {
	for i := 1; i < len(args); i++ {
		if args[i-1] == name {
			values = append(values, args[i])
		}
	}
	return values
}

func withFlag(name string, values []string) (args []string) {
	for _, value := range values {
		args = append(args, name, value)
	}
	return args
}

func withoutFlag(args []string, name string) (rest []string) {
	for i, arg := range args {
		if arg != name && (i == 0 || args[i-1] != name) {
			rest = append(rest, arg)
		}
	}
	return rest
}
