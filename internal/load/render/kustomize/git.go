package kustomize

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/git/gitenv"
)

// Kustomize passes the text of a remote base to the first git program on the PATH, without checking it. A remote base can name
// further ones, so only that program sees them all. During a build, it is a link to this executable, which then runs runGuardedGit.
const (
	realGitVariable   = "MESH_AUDIT_GIT"      // set in that process to the path of Git
	realPathVariable  = "MESH_AUDIT_GIT_PATH" // the user's PATH, in which Git finds ssh and credential helpers
	protocolsVariable = "GIT_ALLOW_PROTOCOL"
)

var (
	systemPath                     = os.Getenv("PATH")
	userProtocols, limitsProtocols = os.LookupEnv(protocolsVariable)
)

// kustomizeCommands are the constant arguments of the commands in Kustomize's api/internal/git/cloner.go.
var kustomizeCommands = [][]string{
	{"init"}, {"remote", "add"}, {"fetch", "--depth=1"}, {"checkout"}, {"submodule", "update", "--init", "--recursive"},
}

// guardGit makes this process start Git only through a link in dir. A file URL is a path, so only an unconfined build can use one.
func guardGit(dir string, allowsFiles bool) error {
	if err := os.Setenv("PATH", systemPath); err != nil {
		return err
	}
	git, err := exec.LookPath("git")
	if err != nil { // only a remote base needs Git, and Kustomize reports that it is missing
		return os.Setenv("PATH", "")
	}
	if err := linkExecutable(filepath.Join(dir, filepath.Base(git))); err != nil {
		return err
	}
	protocols := []string{"https", "http", "ssh"}
	if allowsFiles {
		protocols = append(protocols, "file")
	}
	if limitsProtocols {
		protocols = slices.DeleteFunc(protocols, func(name string) bool { return !slices.Contains(strings.Split(userProtocols, ":"), name) })
	}
	return errors.Join(os.Setenv(realGitVariable, git), os.Setenv(realPathVariable, systemPath),
		os.Setenv(protocolsVariable, strings.Join(protocols, ":")), os.Setenv("PATH", dir))
}

func linkExecutable(name string) error {
	self, err := os.Executable()
	if err != nil || os.Symlink(self, name) == nil || os.Link(self, name) == nil {
		return err
	}
	program, err := os.ReadFile(self) // Windows allows links only with a privilege, or within a volume
	if err != nil {
		return err
	}
	return os.WriteFile(name, program, 0o700)
}

// checkGitArguments refuses every option that Kustomize does not add itself. Options such as --upload-pack run a command.
func checkGitArguments(args []string) error {
	for _, command := range kustomizeCommands {
		if len(args) < len(command) || !slices.Equal(args[:len(command)], command) {
			continue
		}
		if slices.ContainsFunc(args[len(command):], func(arg string) bool { return strings.HasPrefix(arg, "-") }) {
			return errors.New("the ref of a remote base must be a branch, tag or commit, and cannot start with a hyphen")
		}
		return nil
	}
	return errors.New("mesh-audit does not allow this Git command")
}

// serverText matches the parts of Git's messages that quote a server's response.
var serverText = regexp.MustCompile(`(?m)^remote:.*\n?|(remote error|; got|, got|bad line length character|unexpected|` +
	`expected \w+ service)[: ] ?['"].*|(remote error|bad line length character): (?s:.*)`)

// runGuardedGit runs Git for Kustomize, and returns the exit code.
func runGuardedGit(git string, args []string) int {
	if err := checkGitArguments(args); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	// A relative path in the user's settings would run a program of the remote base.
	cmd := exec.Command(git, append([]string{"-c", "core.hooksPath=" + os.DevNull, "-c", "core.fsmonitor="}, args...)...)
	cmd.Env = append(gitenv.WithoutRepository(os.Environ()), "PATH="+os.Getenv(realPathVariable), realGitVariable+"=", "LC_ALL=C")
	var messages bytes.Buffer
	cmd.Stderr = &messages
	if err := cmd.Run(); err != nil {
		fmt.Fprint(os.Stderr, serverText.ReplaceAllString(messages.String(), "$1$2"))
		return max(cmd.ProcessState.ExitCode(), 1)
	}
	return 0
}
